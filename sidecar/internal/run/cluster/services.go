package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/monitor/probe"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// An instance may be unable to reach a broker, a destination, or an external service that the
// pipeline calls, although the others reach it. Each instance therefore probes those targets, and
// reports the results to the coordinator. The coordinator compares them by the rule of package
// probe, and moves subtasks away from an instance that is cut off. An instance's results are Sound if
// no target fails or is on probation after a failure.

// outages are the services that one instance cannot reach.
type outages []control.Outage

// block reports whether a final barrier may wait for one of the services. Barriers wait for the
// calls of operators, but not for the service of a sink.
func (o outages) block() bool {
	return slices.ContainsFunc(o, func(of control.Outage) bool { return of.Call })
}

func (c *Node) ownProbes() probe.Results {
	results, _ := c.probes.Results()
	return results
}

// stalled reports whether the job has been stalled for long enough to justify a move. A stall
// alone moves nothing: probe.Cluster.CutOff also requires that a probe of the instance fails steadily.
func (c *Node) stalled() bool { return c.progress.Stalled(c.settings.ServiceTimeout / 2) }

// available reports whether m could run subtasks, apart from the results of its probes. m.other
// is true if m has another revision. m.awaitsReport is true until m has sent its first probe results.
func (c *Node) available(m *remote) bool {
	return !m.other && !m.leaves() && !m.awaitsReport() && c.registry.blocklist.reason(m.id) == ""
}

// compare collects the probe results of this instance, and of the given connected instances that
// could run subtasks.
func (c *Node) compare(here []*remote) probe.Cluster {
	state, own := c.raft.State(), c.port.Instance()
	// A coordinator takes part in its attempt even without subtasks, so the assignment must tell
	// whether it has any.
	owners := c.opts.Status.Assignment()
	works := tookPart(own, state) && (owners == nil || slices.Contains(owners, own))

	view := probe.Cluster{own: {Probes: c.ownProbes(), Works: works}}
	for _, m := range here {
		if c.available(m) {
			view[m.id] = probe.Instance{Probes: m.probes(), Works: tookPart(m.id, state)}
		}
	}
	return view
}

// moveReason returns why subtasks must leave a member of team, or "".
func (c *Node) moveReason(team worker.Team, here []*remote) string {
	view, stalled := c.compare(here), c.stalled()
	for _, m := range team.Members {
		if lost := view.CutOff(m.ID, stalled); len(m.Subtasks) > 0 && len(lost) > 0 {
			return fmt.Sprintf("instance %s cannot use %s", m.ID, probe.Describe(lost[0]))
		}
	}
	return ""
}

// lacksTarget reports whether the spare m cannot reach something that the job needs, or has not
// reported yet. The job does not restart for such a spare. For a spare with another revision, an
// outage that the running instances have too does not count, because that revision may be its fix.
func (c *Node) lacksTarget(m *remote, here []*remote) bool {
	switch {
	case m.awaitsReport():
		return true
	case m.other:
		return !c.compare(here).SharesOutages(m.probes())
	}
	return !m.probes().Sound()
}

// canRejoin reports whether a coordinator without subtasks should get some. That takes a new
// attempt. Without the setting JoinAtOnce, the job does not restart just to add an instance.
func (c *Node) canRejoin(team worker.Team) bool {
	return team.CoordinatorExcluded && c.settings.JoinAtOnce && c.ownProbes().Sound()
}

// DrainBlocked reports whether the attempt of team should be aborted instead of drained. A final
// barrier may wait long for replies that an unreachable service never sends. A coordinator that
// stops keeps waiting, unless an instance that stays can do the work.
func (c *Node) DrainBlocked(team worker.Team) bool {
	all, _ := c.registry.present()
	canWork := func(m *remote) bool { return c.available(m) && !m.outages().block() }
	if c.opts.Shutdown.Requested() && !slices.ContainsFunc(all, canWork) {
		return false
	}

	own, _ := c.probes.Outages()
	s := map[string]outages{c.port.Instance(): own}
	for _, m := range all {
		s[m.id] = m.outages() // also of those that leave
	}
	return slices.ContainsFunc(team.Members, func(m control.Member) bool { return len(m.Subtasks) > 0 && s[m.ID].block() })
}

// fillOutages adds to each member the targets that it cannot reach. A member that has no subtasks,
// and no other reason for that, gets the outage as its reason.
func (c *Node) fillOutages(members []jobstatus.Member, here []*remote) {
	view := c.compare(here)
	for i := range members {
		m := &members[i]
		probes, works := view[m.Instance].Probes, len(m.Subtasks) > 0
		m.Unreachable = probes.Unreachable(works)
		if !works && m.LeftOut == "" {
			m.LeftOut = cmp.Or(view.Lacks(m.Instance).Reason(), probes.Reason())
			m.Unable = view.Excludes(m.Instance)
		}
	}
}

// FillOwnOutages adds the failing probes of an instance without subtasks to its own status. Such an
// instance makes no calls, so nothing else would report that its service is down.
func (c *Node) FillOwnOutages(s *jobstatus.Status) {
	if len(s.Subtasks) > 0 {
		return
	}
	for _, f := range c.probes.Failures() {
		if f.Name != probe.DiskName { // the status has the free space of each disk
			status.AddOutage(s, f.Name, f.Since, f.Err)
		}
	}
}
