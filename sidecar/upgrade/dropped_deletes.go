package upgrade

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/step"
)

// checkDroppedDeletes adds a refusal if a release up to plan version 5 has dropped tombstones at which
// this one would stop. running is the revision of the job. An edit may be the remedy, so only an
// unedited pipeline is refused.
func (u *Upgrade) checkDroppedDeletes(running string) {
	s, dropped := &u.job.Settings, u.last.Totals.Sum(notice.DeleteDropped.String())
	if dropped == 0 || !topology.RefusesTombstones(s.Graph) || !slices.Contains(revision.Earlier(s), running) {
		return
	}
	u.Comparison.Refusals = append(u.Comparison.Refusals, &RefusedError{fmt.Sprintf(
		"the job has dropped %d tombstones, each of which this release treats as a record error: %v",
		dropped, step.ErrKeylessTombstone)})
}
