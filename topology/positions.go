package topology

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/reorder"
)

// PositionSteps names the steps that a job of g has because records can overtake each other, and the
// operators whose results it numbers for that reason. A basic plan has neither.
func PositionSteps(g *Graph) []string {
	plan := reorder.Decide(g.inner())
	return append(slices.Sorted(maps.Keys(plan.Upserts)), plan.Indexed...)
}

// StoresPositions reports whether a job of g stores the positions of records beside any keys.
func StoresPositions(g *Graph) bool {
	plan := reorder.Decide(g.inner())
	return len(plan.Upserts)+len(plan.Verbs) > 0
}
