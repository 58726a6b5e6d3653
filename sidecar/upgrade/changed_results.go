package upgrade

import (
	"context"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// checkResults adds a warning for each part of the pipeline whose results differ from those of a
// release up to plan version 5, or a refusal if that would stop the job.
func (u *Upgrade) checkResults(context.Context) error {
	for _, r := range topology.ChangedResults(u.job.Settings.Graph) {
		if r.Stops {
			u.refuse(&RefusedError{r.Name + " would fail: " + r.Reason})
			continue
		}
		u.Comparison.Changes = append(u.Comparison.Changes,
			topology.Change{Operator: r.Name, Fate: verb.Kept, Warning: true, Reason: r.Reason})
	}
	return nil
}
