package topology

import "github.com/weirstream/weir/topology/internal/compile/kept"

// UnchangedOutputs returns the topics for which g has the same query as a stored plan. It is for
// Weir's own packages.
func UnchangedOutputs(g *Graph, stored []byte) map[string]bool {
	before, err := ParseBlueprint(stored)
	if err != nil {
		return nil // no query can continue from that plan
	}
	return kept.Unchanged(before, g.Blueprint())
}

// Division tells which steps keep their state through a rebuild. It is for Weir's own packages.
type Division = kept.Division

// Divide returns the division for the kept topics. incomplete are the sources that lack input. It
// is for Weir's own packages.
func Divide(g *Graph, topics, incomplete []string) Division {
	return kept.Divide(g.Blueprint(), topics, incomplete)
}

// DividedGraphs returns the forms of g that are compared with the former state and with the
// replayed one. It is for Weir's own packages.
func DividedGraphs(g *Graph, d Division) (continued, replayed *Graph) {
	return graphOf(kept.Continued(g.inner(), d)), graphOf(kept.Replayed(g.inner(), d))
}

// MutedTargets returns the targets of p that a replay leaves out. It is for Weir's own packages.
func MutedTargets(p *Plan, d Division) map[Target]bool { return kept.Muted(p.inner(), d) }
