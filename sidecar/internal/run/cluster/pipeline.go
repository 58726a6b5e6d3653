package cluster

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// otherPipelineReason explains why an instance whose pipeline differs from the coordinator's gets
// no subtasks, and how to fix that.
func otherPipelineReason(coordinator string) string {
	return fmt.Sprintf(
		"its pipeline differs from that of the coordinator, %s: a revision takes over once most instances have it; "+
			"if no roll is under way, restart this instance with the file and version of the others", coordinator)
}

// unfitReason explains why a revision does not take over.
func unfitReason(revision, cause string) string {
	return fmt.Sprintf("its revision %s cannot take over the job: %s", revision, cause)
}

// tooOld reports whether m would refuse the plan of the attempt.
func (c *Node) tooOld(m *remote) bool { return int64(m.level) < c.requiredLevel.Load() }

// SetStateLevel sets the peer level that an instance needs to read the state of the attempt. An
// instance below it is not ready, so that a roll to its release stalls before it ends the job.
func (c *Node) SetStateLevel(level int) { c.stateLevel.Store(int64(level)) }

// spareReason returns why the connected instance m has no subtasks, or "" if it may get some. unable
// is true if m must not report ready. all are the connected instances, and full is true if every
// subtask has an instance of its own.
func (c *Node) spareReason(m *remote, all []*remote, full bool) (reason string, unable bool) {
	if m.other {
		failed := func(o *remote) bool { return o.revision == m.revision && o.verdict().Result == jobstatus.CheckFailed }
		if i := slices.IndexFunc(all, failed); i >= 0 {
			return unfitReason(m.revision, all[i].verdict().Error), true
		}
		return otherPipelineReason(c.opts.Settings.Instance), false
	}
	reason = c.registry.blocklist.reason(m.id)
	if reason != "" {
		return reason, true
	}
	if int64(m.level) < c.stateLevel.Load() {
		return "the job has state in a form that its version of Weir cannot read; upgrade this instance", true
	}
	if c.tooOld(m) {
		return "the attempt began with a recomputation, which its version of Weir cannot run; upgrade this instance", false
	}
	if full && m.level < peer.LevelRevisions { // without a reason it would wait for subtasks before it is ready
		return "the job has no more subtasks", false
	}
	return "", false
}
