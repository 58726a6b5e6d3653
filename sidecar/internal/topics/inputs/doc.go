// Package inputs finds what a job reads: its topics, how they relate to stored positions, and the
// event times at the edges of the part that it reads.
//
// The start of a source is its setting of where to begin reading. It is an offset or a Kafka
// timestamp, and neither tells an event time: a topic may have been loaded with last year's events
// a minute ago. So Cutoff and MissingBefore read and decode the records beside each edge.
//
// A source of the pipeline that has a topic pattern becomes one source of the plan for each
// matching topic, called SOURCE/TOPIC. Positions use those names too; see package subscription.
package inputs
