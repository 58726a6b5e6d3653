package revision

import (
	"strings"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/topology"
)

// withPositions adds to a digest the steps for records that overtake each other, which the plan of
// digestWith lacks.
func withPositions(ofPlan planDigest) planDigest {
	return func(p *topology.Plan, g *topology.Graph) string {
		sum, steps := ofPlan(p, g), topology.PositionSteps(g)
		if len(steps) == 0 {
			return sum
		}
		return digest.Of([]byte(sum + " orders " + strings.Join(steps, " ")))
	}
}
