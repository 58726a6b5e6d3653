package cluster

import (
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/remote/fleet"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/monitor/probe"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// This file is the coordinator's side of planned moves and standbys. moveplanner.go defines both
// terms and makes the decisions. preload.go has the code that each instance runs.

// smallState is the size of a job's files, in bytes, up to which a restore is as quick as a
// preload.
const smallState = 256 << 10

// moveJudge is what a mover needs to know of the cluster. all are the connected instances.
type moveJudge interface {
	// nextRevision returns the revision that the next attempt will run.
	nextRevision(all []*remote) string
	// lacksTarget reports whether the spare m cannot reach something that the job needs.
	lacksTarget(m *remote, all []*remote) bool
	ownProbes() probe.Results
}

// mover plans the moves of subtasks while this instance coordinates. In any role, it preloads state
// as it is ordered to.
type mover struct {
	judge    moveJudge
	opts     *Options
	settings *settings.Clustering
	registry *registry
	probes   *probe.Monitor
	// revision is that of this instance's pipeline.
	revision string
	// stopping is true once this instance, about to stop, has begun to wait for the others to
	// preload its state (awaitRelease). It is reported to the coordinator, which then plans to move
	// the subtasks away, and leaves this instance out when it chooses the revision to run.
	stopping atomic.Bool
	mu       struct {
		sync.Mutex
		planner movePlanner
		// manifest is that of the last committed checkpoint, and bytes the size of its files.
		manifest string
		bytes    int64
		// own is this instance's last report of the state files that it has.
		own control.Preloaded
	}
}

// reset forgets the moves of an earlier term.
func (v *mover) reset() {
	s := v.settings
	planner := movePlanner{JoinAtOnce: s.JoinAtOnce, Standbys: s.Standbys > 0, Timeout: s.PreloadTimeout}
	if v.awaitsWaves() {
		// An instance that joins at the end of a wave needs the other half of StopWait for its preload.
		planner.Wave = wave{Quiet: s.JoinDelay, Limit: min(maxJoinDelays*s.JoinDelay, v.opts.StopWait/2, s.PreloadTimeout)}
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.mu.planner = planner
}

// awaitsWaves reports whether one restart should serve a whole wave of joins and stops (wave.go). The
// instances of other clusters are replaced one at a time, so they would wait in vain.
func (v *mover) awaitsWaves() bool {
	s := v.settings
	return fleet.Is(s.Ephemeral, s.Expect) && s.JoinDelay > 0 && s.PreloadTimeout > 0
}

// SetCheckpoint names the committed checkpoint to preload from. bytes is the size of its files.
func (c *Node) SetCheckpoint(manifest string, bytes int64) { c.moves.setCheckpoint(manifest, bytes) }

func (v *mover) setCheckpoint(manifest string, bytes int64) {
	v.mu.Lock()
	v.mu.manifest, v.mu.bytes = manifest, bytes
	v.mu.Unlock()

	v.registry.announce()
}

// plansMoves reports whether planned moves are configured and useful. State up to smallState needs a
// plan only for the sake of waves. The caller holds v.mu.
func (v *mover) plansMoves() bool {
	enabled := v.settings.PreloadTimeout > 0 || v.settings.Standbys > 0
	return enabled && (v.mu.bytes > smallState || v.awaitsWaves())
}

// planMoves tells all instances what to preload during the attempt of team. A rebalance that is not
// urgent, such as one for a new instance, waits for the preloads. planMoves reports whether that
// wait is over.
func (v *mover) planMoves(team worker.Team, all []*remote) bool {
	v.mu.Lock()
	defer v.mu.Unlock()

	if !v.plansMoves() {
		v.sendOrders(all, func(string) control.Preload { return control.Preload{} })
		return true
	}

	view := v.describeForMoves(team, all)
	plan := v.mu.planner.Plan(view, time.Now())
	if len(plan.Gains) > 0 {
		// No event marks the end of a wave or of the preload timeout, so wake the coordinator to plan
		// again soon.
		v.registry.announceAfter(rebalanceInterval)
	}

	receivers := slices.AppendSeq(slices.Collect(maps.Keys(plan.Gains)), maps.Keys(plan.Preload))
	slices.Sort(receivers)
	receivers = slices.Compact(receivers)
	v.sendOrders(all, func(id string) control.Preload {
		order := control.Preload{
			Attempt: team.Attempt, Owners: view.Owners, Receivers: receivers,
			Subtasks: plan.Preload[id], Move: len(plan.Gains[id]) > 0 && !view.Small,
			Release: slices.Contains(plan.Release, id),
		}
		if len(order.Subtasks) > 0 {
			order.Manifest = v.mu.manifest
		}
		return order
	})
	return plan.Rebalance
}

// describeForMoves returns the input of the planner. An instance may get subtasks if it has the
// revision that will run next, and either owns subtasks already or is able to work: it reaches
// all that the job needs (lacksTarget, Sound), and is not on the blocklist. The caller holds v.mu.
func (v *mover) describeForMoves(team worker.Team, all []*remote) moveView {
	view := moveView{Owners: v.opts.Status.Assignment(), Brokers: team.Brokers, Small: v.mu.bytes <= smallState}

	nextRevision := v.judge.nextRevision(all)
	add := func(id, revision string, canJoin bool, report control.Preloaded) {
		eligible := revision == nextRevision && (canJoin || slices.Contains(view.Owners, id))
		view.Instances = append(view.Instances, moveCandidate{ID: id, Eligible: eligible, Preloaded: report})
	}
	for _, m := range all {
		add(m.id, m.revision, !v.judge.lacksTarget(m, all) && v.registry.blocklist.reason(m.id) == "", m.preloaded())
	}

	add(v.opts.Settings.Instance, v.revision, v.judge.ownProbes().Sound(), v.mu.own)
	return view
}

// sendOrders sends each instance its order, if that has changed. The caller holds v.mu.
func (v *mover) sendOrders(all []*remote, orderOf func(instance string) control.Preload) {
	for _, m := range all {
		order := orderOf(m.id)
		if !reflect.DeepEqual(&order, m.order) {
			m.order = &order
			m.send(control.Message{Preload: &order})
		}
	}

	loader := v.opts.Host.Preloads()
	if order := orderOf(v.opts.Settings.Instance); !reflect.DeepEqual(order, loader.Order()) {
		loader.Follow(order)
	}
}

// pickHolders sets team.Holdings, the state files that each instance has. It returns the instances
// that should get subtasks, which may include this one. It returns nil if moves are not planned, or
// if no earlier assignment with the present number of subtasks is known. here[i] is the status of
// others[i]. Its field other is true if that instance cannot take part, for example because it has
// another pipeline. selfEligible is true if this instance may run subtasks.
func (v *mover) pickHolders(team *worker.Team, others []*remote, here []memberStatus, selfEligible bool) []string {
	view := moveView{Owners: v.opts.Status.Assignment()}
	for i, m := range others {
		in := moveCandidate{ID: m.id, Eligible: !here[i].other, Preloaded: m.preloaded()}
		view.Instances = append(view.Instances, in)
	}

	own := v.preloaded(v.opts.Host.Preloads().OnDisk())
	self := moveCandidate{ID: v.opts.Settings.Instance, Eligible: selfEligible, Preloaded: own}
	view.Instances = append(view.Instances, self)
	team.Holdings = view.Holdings()

	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.plansMoves() || len(view.Owners) != v.opts.Settings.Subtasks {
		return nil
	}
	view.Small = v.mu.bytes <= smallState
	return v.mu.planner.Workers(view)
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
