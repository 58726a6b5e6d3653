// Package kept divides a pipeline for a rebuild that lacks input.
//
// The query of a kept output continues from the checkpoint before the rebuild, as in an ordinary
// edit. The replay computes all other queries. Both states belong to the same offsets, so each step
// can then restore one of them.
package kept
