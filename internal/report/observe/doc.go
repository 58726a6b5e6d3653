// Package observe builds the parts of a status that need no connection to Kafka: the operators,
// clocks and notices of subtasks, and the state of credential files. A running instance and
// weir dev both use it, so they report the same things in the same words.
package observe
