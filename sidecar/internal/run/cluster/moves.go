package cluster

import (
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// This file is the coordinator's side of planned moves and standbys. moveplanner.go defines both
// terms and makes the decisions. preload.go has the code that each instance runs.

// smallState is the size of a job's files, in bytes, up to which a restore is as quick as a
// preload.
const smallState = 256 << 10

// movePlanning is the state of the planning. The lock guards all fields.
type movePlanning struct {
	sync.Mutex
	planner movePlanner
	// manifest is that of the last committed checkpoint, and bytes the size of its files.
	manifest string
	bytes    int64
	// own is this instance's last report of the state files that it has.
	own control.Preloaded
}

// resetMoves forgets the moves of an earlier term.
func (c *Node) resetMoves() {
	s := c.settings

	c.moves.Lock()
	defer c.moves.Unlock()
	c.moves.planner = movePlanner{JoinAtOnce: s.JoinAtOnce, Standbys: s.Standbys > 0, Timeout: s.PreloadTimeout}
}

// SetCheckpoint names the committed checkpoint to preload from. bytes is the size of its files.
func (c *Node) SetCheckpoint(manifest string, bytes int64) {
	c.moves.Lock()
	c.moves.manifest, c.moves.bytes = manifest, bytes
	c.moves.Unlock()

	c.registry.announce()
}

// plansMoves reports whether preloads are possible and useful. They must be configured, the release
// of every connected instance must support them, and the state must be larger than smallState. The
// caller holds c.moves.
func (c *Node) plansMoves(all []*remote) bool {
	enabled := c.settings.PreloadTimeout > 0 || c.settings.Standbys > 0
	older := slices.ContainsFunc(all, (*remote).cannotPreload)
	return enabled && !older && c.moves.bytes > smallState
}

// planMoves tells all instances what to preload during the attempt of team. A rebalance that is not
// urgent, such as one for a new instance, waits for the preloads. planMoves reports whether that
// wait is over.
func (c *Node) planMoves(team worker.Team, all []*remote) bool {
	c.moves.Lock()
	defer c.moves.Unlock()

	if !c.plansMoves(all) {
		c.sendOrders(all, func(string) control.Preload { return control.Preload{} })
		return true
	}

	view := c.describeForMoves(team, all)
	plan := c.moves.planner.Plan(view, time.Now())
	if len(plan.Gains) > 0 {
		// No event marks the end of the preload timeout, so wake the coordinator to plan again
		// soon.
		c.registry.announceAfter(rebalanceInterval)
	}

	receivers := slices.Sorted(maps.Keys(plan.Preload))
	c.sendOrders(all, func(id string) control.Preload {
		order := control.Preload{
			Attempt: team.Attempt, Owners: view.Owners, Receivers: receivers,
			Subtasks: plan.Preload[id], Move: len(plan.Gains[id]) > 0, Release: slices.Contains(plan.Release, id),
		}
		if len(order.Subtasks) > 0 {
			order.Manifest = c.moves.manifest
		}
		return order
	})
	return plan.Rebalance
}

// describeForMoves returns the input of the planner. An instance may get subtasks if it has the
// revision that will run next, and either owns subtasks already or is able to work: it reaches
// all that the job needs (lacksTarget, Sound), and is not on the blocklist. The caller holds c.moves.
func (c *Node) describeForMoves(team worker.Team, all []*remote) moveView {
	view := moveView{Owners: c.opts.Status.Assignment(), Brokers: team.Brokers}

	nextRevision := c.revision
	if next, outvoted := c.outvoted(c.survey(all)); outvoted {
		nextRevision = next.Revision
	}

	add := func(id, revision string, canJoin bool, report control.Preloaded) {
		eligible := revision == nextRevision && (canJoin || slices.Contains(view.Owners, id))
		view.Instances = append(view.Instances, moveCandidate{ID: id, Eligible: eligible, Preloaded: report})
	}
	for _, m := range all {
		add(m.id, m.revision, !c.lacksTarget(m, all) && c.registry.blocklist.reason(m.id) == "", m.preloaded())
	}

	add(c.port.Instance(), c.revision, c.ownProbes().Sound(), c.moves.own)
	return view
}

// sendOrders sends each instance its order, if that has changed. The caller holds c.moves.
func (c *Node) sendOrders(all []*remote, orderOf func(instance string) control.Preload) {
	for _, m := range all {
		order := orderOf(m.id)
		if !m.cannotPreload() && !reflect.DeepEqual(&order, m.order) {
			m.order = &order
			m.send(control.Message{Preload: &order})
		}
	}

	loader := c.opts.Host.Preloads()
	if order := orderOf(c.port.Instance()); !reflect.DeepEqual(order, loader.Order()) {
		loader.Follow(order)
	}
}

// pickHolders sets team.Holdings, the state files that each instance has. It returns the instances
// that should get subtasks, which may include this one. It returns nil if moves are not planned, or
// if no earlier assignment with the present number of subtasks is known. here[i] is the status of
// others[i]. Its field other is true if that instance cannot take part, for example because it has
// another pipeline. selfEligible is true if this instance may run subtasks.
func (c *Node) pickHolders(team *worker.Team, others []*remote, here []memberStatus, selfEligible bool) []string {
	view := moveView{Owners: c.opts.Status.Assignment()}
	for i, m := range others {
		in := moveCandidate{ID: m.id, Eligible: !here[i].other, Preloaded: m.preloaded()}
		view.Instances = append(view.Instances, in)
	}

	own := c.preloaded(c.opts.Host.Preloads().OnDisk())
	view.Instances = append(view.Instances, moveCandidate{ID: c.port.Instance(), Eligible: selfEligible, Preloaded: own})
	if !slices.ContainsFunc(others, (*remote).cannotPreload) {
		team.Holdings = view.Holdings()
	}

	c.moves.Lock()
	defer c.moves.Unlock()
	if !c.plansMoves(others) || len(view.Owners) != c.opts.Settings.Subtasks {
		return nil
	}
	return c.moves.planner.Workers(view)
}

// preloaded returns the instance's last report of its state files. Stopping is also set in the
// result if the instance has already announced that it is leaving.
func (m *remote) preloaded() control.Preloaded {
	m.mu.Lock()
	defer m.mu.Unlock()

	report := m.mu.preloaded
	report.Stopping = report.Stopping || m.mu.leaving
	return report
}

// cannotPreload reports whether the instance runs a release from before preloads.
func (m *remote) cannotPreload() bool { return m.level < peer.LevelPreload }
