package revision

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/topology"
)

// withNullChecks adds to a digest the columns for which the sinks refuse nulls. The plan has no steps
// for that.
func withNullChecks(ofPlan planDigest) planDigest {
	return func(p *topology.Plan, g *topology.Graph) string {
		sum := ofPlan(p, g)
		for _, o := range p.Outputs {
			if rule := topology.NotNullOf(g, o.Topic); rule.Sink != "" {
				sum = digest.Of(fmt.Appendf(nil, "%s %s requires %q %q", sum, o.Topic, rule.Fields, rule.KeyMembers))
			}
		}
		return sum
	}
}
