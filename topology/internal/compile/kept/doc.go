// Package kept divides a pipeline for a repair that replays only some of its queries.
//
// The query of a kept output continues from the checkpoint before the repair, as in an ordinary
// edit. The replay computes all other queries. Both states belong to the same offsets, so each step
// can then restore one of them.
package kept
