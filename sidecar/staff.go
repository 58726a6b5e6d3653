package sidecar

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/peer"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/assign"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/worker"
	"github.com/weirstream/weir/topology"
)

// staff finds the workers of an attempt and gives them the subtasks.
func (a *attempt) staff(ctx context.Context) error {
	a.workers = []worker.Worker{a.job.host.Local(worker.NoLinks{})}
	a.members = []control.Member{{ID: a.job.settings.Instance}}
	peers := a.job.peers.Load()
	if peers != nil {
		a.workers[0] = a.job.host.Local(peers.links)
		a.members[0].Address = peers.port.Addr()
		if err := a.recruit(ctx, peers); err != nil {
			return err
		}
	}
	in := assign.Input{Subtasks: a.Plan.Subtasks, Before: a.job.status.Assignment(), Brokers: a.writtenTo()}
	for _, m := range a.members {
		in.Members = append(in.Members, m.ID)
	}
	given := assign.Assign(in)
	for i := range a.members {
		a.members[i].Subtasks = given[a.members[i].ID]
	}
	a.job.status.SetAssignment(a.members, a.Plan.Subtasks)
	err := a.agree(ctx, raftcoord.NewAttempt{Attempt: a.Number, Leader: a.job.settings.Instance, Members: in.Members},
		raftcoord.Restored{Attempt: a.Number, Checkpoint: a.Base.Checkpoint})
	if err == nil && peers != nil {
		peers.coordinated = a.Number
	}
	return err
}

// recruit takes in the other instances that are connected and have the same pipeline. Those that are expected are waited for, but not for long.
func (a *attempt) recruit(ctx context.Context, c *cluster) error {
	expected := c.expected()
	if len(expected) > 0 {
		a.job.status.SetState(admin.Recovering, "waiting for other instances")
	}
	others, err := c.roster.gather(ctx, c.settings.Wait, func(here []*remote) bool { return allHere(expected, presences(here, a.workers)) })
	if err != nil {
		return err
	}
	for _, m := range others {
		if m.other || c.roster.unfit.reason(m.id) != "" {
			continue
		}
		a.workers = append(a.workers, m)
		a.members = append(a.members, control.Member{ID: m.id, Address: m.address})
		a.basic = a.basic || m.level < peer.LevelChecks
	}
	if a.basic {
		return a.useBasicPlan()
	}
	return nil
}

// useBasicPlan replaces the plan by the one that instances below peer.LevelChecks build too.
func (a *attempt) useBasicPlan() error {
	s := a.job.settings
	s.Logger.Info("an instance runs an older version, so the job runs without the record checks that it lacks", "attempt", a.Number)
	plan, err := topology.NewBasicPlan(s.Graph, a.Partitions, a.Plan.Subtasks, a.Plan.Groups)
	if err != nil {
		return err
	}
	plan.KeepKeyForms(a.Transitions)
	a.Plan = plan
	return nil
}

// writtenTo returns the brokers that lead output partitions of each subtask, as the metadata has it. The ledger is in none of them: the
// coordinator alone writes to it, wherever subtasks run, and when they have written.
func (a *attempt) writtenTo() [][]string {
	brokers := make([][]string, a.Plan.Subtasks)
	for _, o := range a.Plan.Outputs {
		for partition, subtask := range o.Owner {
			addr, _, err := a.job.cluster.Leader(o.Topic, int32(partition)) //nolint:gosec // the number of partitions fits
			if err == nil {                                                 // without a leader nobody knows, and nobody waits for one here
				brokers[subtask] = append(brokers[subtask], addr)
			}
		}
	}
	return brokers
}

// agree has the other instances know of a step before it counts, where there are others: a coordinator without most of them can
// begin nothing and commit nothing.
func (a *attempt) agree(ctx context.Context, steps ...raftcoord.Command) error {
	peers := a.job.peers.Load()
	if peers == nil {
		return nil
	}
	for _, s := range steps {
		if err := peers.raft.Apply(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// awaitStop ends the attempt in order when the job is to stop, or the workers are to be others, until done is closed.
func (a *attempt) awaitStop(done <-chan struct{}) {
	var changed <-chan struct{}
	for {
		if a.job.peers.Load() != nil {
			var other bool
			if other, changed = a.restaff(); other {
				a.job.settings.Logger.Info("taking a checkpoint to go on with other instances", "attempt", a.Number)
				a.coordinator.Stop()
				changed = nil
			}
		}
		select {
		case <-a.job.stop:
			a.job.status.SetState(admin.Draining, "")
			a.coordinator.Stop()
			return
		case <-changed:
		case <-done:
			return
		}
	}
}

// presences says who of the instances given is among the workers of an attempt, who wants to leave, and who has another pipeline.
func presences(all []*remote, workers []worker.Worker) []presence {
	here := make([]presence, len(all))
	for i, m := range all {
		here[i] = presence{m.id, slices.ContainsFunc(workers, func(w worker.Worker) bool { return w == worker.Worker(m) }), m.leaves(), m.other}
	}
	return here
}

// restaff says whether the attempt should end for the sake of other workers; who does not take part and wants to leave is let
// go. The channel is closed when that may change.
func (a *attempt) restaff() (bool, <-chan struct{}) {
	peers := a.job.peers.Load()
	all, changed := peers.roster.present()
	here := presences(all, a.workers)
	for i, m := range all {
		if m.other {
			m.told.Do(func() {
				a.job.settings.Logger.Warn("an instance is left out, the job goes on without it", "instance", m.id, "because", leftOut(a.job.settings.Instance))
			})
		}
		if !here[i].taken {
			m.letGo()
		}
		here[i].other = m.other || peers.roster.unfit.reason(m.id) != ""
	}
	return restaffing(here, peers.settings.JoinAtOnce), changed
}

// show lets the other instances see the job, until done is closed.
func (a *attempt) show(done <-chan struct{}) {
	tick := time.NewTicker(showEvery)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		status := a.job.Status()
		status.Time = time.Now()
		view, err := json.Marshal(status)
		if err != nil {
			continue // a picture is not worth an error
		}
		all, _ := a.job.peers.Load().roster.present()
		for _, m := range all {
			m.send(control.Message{View: view})
		}
	}
}
