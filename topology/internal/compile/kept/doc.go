// Package kept divides a pipeline for a repair that replays only some of its queries. In a repair
// (a rebuild or a rollback), the job reads its input again to correct its outputs. A query is the
// part of the pipeline that feeds one output topic.
//
// The query of a kept output continues from the checkpoint before the repair, as in an ordinary
// edit. The replay computes all other queries. Both states belong to the same offsets, so each step
// can then restore one of them.
//
// Suppose that a job counts clicks and sums orders, and Kafka has only the last week of clicks.
// After a fix of the sum, a rebuild must not count the clicks again. Their topic is then a kept
// output, and their counts are kept state. [Divide] is the entry point.
package kept
