// Package analysis derives facts from checked relations: equal columns, the guards of join keys,
// the steps that become final, and the function calls that need a step of their own.
//
// Package lower asks for most of these facts while it writes the pipeline file. A step is a node of
// the graph of package relation. A side of a join carries the columns that it stores and passes on.
// A row is final once it can no longer change, so that it can leave the state. The timing of a
// column tells how far its value can lie from the event time; see package eventtime.
package analysis
