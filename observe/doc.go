// Package observe builds the parts of a status that need no connection to Kafka: the operators,
// clocks and notices of subtasks, and the state of credential files. A running instance and
// weir dev both use it, so they report the same things in the same words.
//
// A clock is the progress of a source in event time (jobstatus.SourceClock). A notice counts the
// records that were late, dropped or cut for one cause; see package notice. A node is the source,
// step or sink that has counted them.
package observe
