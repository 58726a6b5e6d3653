package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/monitor/probe"
)

// The job runs the pipeline of its coordinator. A leader therefore asks revision.Choose before each
// attempt and during it, and transfers the leadership if the answer is another revision.
//
// An instance whose revision differs from the coordinator's tests whether that revision could
// continue the job. This file calls that test the check; see verdict.

var errTransfer = errors.New("the job continues with another revision of the pipeline; transferring leadership")

// transferNode is what transfers needs of the Node, whose methods have the details.
type transferNode interface {
	Replicate(context.Context, ...raftcoord.Command) error
	gather(ctx context.Context, wait time.Duration, enough func([]*remote) bool) ([]*remote, error)
	expected() []string
	compare(here []*remote) probe.Cluster
	lacksTarget(m *remote, here []*remote) bool
	// hasRun reports whether this process has taken part in any attempt.
	hasRun() bool
	// isStopping reports whether this instance waits for the permission to stop.
	isStopping() bool
}

// transfers decides which revision runs the job while this instance leads, and records that choice.
type transfers struct {
	node     transferNode
	opts     *Options
	settings *settings.Clustering
	raft     *raftcoord.Node
	registry *registry
	// revision is that of this instance's pipeline, and check tells whether it could continue the job.
	revision string
	check    *revisionCheck
	// waited is the part of cluster.wait that this leader has spent before its first attempt. The
	// coordinating goroutine owns it.
	waited time.Duration
	offers offers
	// marked is true once this instance has written its revision to the checkpoint store in this
	// term, so that markRevision does not write it at each checkpoint. A cluster that is formed
	// later reads the revision from there.
	marked atomic.Bool
}

// beginTerm decides whether a new leader may run the job with its own revision. It returns a
// *raftcoord.HandOverError if another revision should run.
//
// The leader begins at once in three cases:
//
//   - It has the chosen revision, and was a worker of the last attempt.
//   - It has the chosen revision, which is not proven yet. An earlier leader has then just chosen
//     that revision; see nominate.
//   - The Raft log records no revision, and the leader was a worker of the last attempt.
//
// Any other leader first waits for the other members, to learn which revisions they have. That
// time (t.waited) is deducted from its wait for workers, so that both share one cluster.wait.
func (t *transfers) beginTerm(ctx context.Context) error {
	t.waited = 0
	// The checkpoint store has a marker with the job's revision, which each term writes once (see
	// proveRevision). A new cluster has an empty Raft log, so the marker is copied into the log
	// before the decision below reads it.
	t.marked.Store(false)
	if err := t.adoptMarker(ctx); err != nil {
		return err
	}
	state := t.raft.State()
	stored, ran := revision.Stored(state), t.ranLastAttempt(state)
	switch {
	case stored.Current == t.revision && (ran || !stored.Proven):
		return nil
	case stored.Current == "" && ran:
		return t.node.Replicate(ctx, revision.Record{Current: t.revision, Proven: true}.Command(state.Attempt))
	}
	began := time.Now()
	if err := t.awaitMembers(ctx); err != nil {
		return err
	}
	t.waited = time.Since(began)
	return t.awaitMajority(ctx)
}

// ranLastAttempt reports whether this process, and not an earlier one with its ID, was a worker of
// the last attempt. The Raft log lists only IDs. But a process that has run any attempt, as
// coordinator or follower, was started before the last attempt began, so the ID there is its own.
func (t *transfers) ranLastAttempt(state raftcoord.State) bool {
	return tookPart(t.opts.Settings.Instance, state) && t.node.hasRun()
}

// awaitMembers waits, for cluster.wait at most, until a new leader knows enough to choose a
// revision. If the revisions differ, it also waits for members that do not answer: after a restart
// of all instances, the last one to start may decide the majority.
func (t *transfers) awaitMembers(ctx context.Context) error {
	if len(t.node.expected()) > 0 {
		t.opts.Status.SetState(jobstatus.Recovering, "waiting for other instances")
	}
	_, err := t.node.gather(ctx, t.settings.Wait, func(all []*remote) bool {
		view := t.survey(all)
		// Settled means here that no member that connects later can change the choice.
		if view.Current != "" && view.Settled() {
			return true
		}
		next, outvoted := t.outvoted(view)
		switch {
		case view.Connecting > 0:
			return false
		// All connected instances have this leader's revision.
		case !slices.ContainsFunc(all, func(m *remote) bool { return m.other }):
			return allConnected(t.node.expected(), memberStatuses(all, nil))
		}
		// If the leadership goes to an instance with the current revision, this leader need not
		// wait for the absent members.
		return view.Absent == 0 || outvoted && next.Revision == view.Current
	})
	return err
}

// survey returns the input of revision.Choose. all are the connected instances.
func (t *transfers) survey(all []*remote) revision.Cluster {
	return t.surveyAssuming(all, func(*remote) bool { return false })
}

// takesOver reports whether the job switches to the revision of m once the checks of that revision
// have passed. It assumes that they pass, because m learns its result before the leader does. In
// between, m would otherwise report itself ready, and the roll would go on; see readiness. It
// assumes the same for each other instance of that revision whose outages, if any, the present
// instances have too (SharesOutages).
func (t *transfers) takesOver(m *remote, all []*remote) bool {
	view := t.node.compare(all)
	passes := func(o *remote) bool { return o == m || o.revision == m.revision && view.SharesOutages(o.probes()) }
	return m.other && revision.Choose(t.surveyAssuming(all, passes)).Revision == m.revision
}

// surveyAssuming describes the cluster for revision.Choose. It assumes that the instances which
// passes selects could run the job and reach their services. Instances that are stopping, this one
// included, are left out. Another instance can lead if it answers Raft, is not on the blocklist, and
// its revision has not been given the leadership too often in vain (see maxOffers). Voters come first,
// because any other instance must be given a vote before it can lead.
func (t *transfers) surveyAssuming(all []*remote, passes func(*remote) bool) revision.Cluster {
	raft, own := t.raft.Status(), t.opts.Settings.Instance
	view := revision.Cluster{Record: revision.Stored(raft.State), Leader: own}
	// With cluster.takeover_after set to 0, a new revision needs no majority of cluster.expect.
	if t.settings.TakeoverAfter > 0 {
		view.Expect = t.settings.Expect
	}
	if !t.opts.Shutdown.Requested() && !t.node.isStopping() {
		view.Instances = []revision.Instance{
			{ID: own, Revision: t.revision, Fitness: t.check.verdict().fitness(), CanLead: true},
		}
	}
	view.Connecting, view.Absent = t.registry.missing(own, raft.Servers, all)
	for _, m := range votersFirst(all, raft.Servers) {
		if m.preloaded().Stopping {
			continue
		}
		// An instance with a new revision cannot work before its check has a result and its
		// services are up. Until then it counts as connecting. A revision is new here if it is
		// neither the current one nor the one that has made the last checkpoint.
		starting := m.checking() || m.other && t.node.lacksTarget(m, all)
		fitness := m.verdict().fitness()
		if passes(m) {
			starting, fitness = false, revision.Fit
		}
		if starting && m.revision != view.Current && !view.HasState(m.revision) {
			view.Connecting++
			continue
		}
		electable := slices.ContainsFunc(raft.Servers, func(s raftcoord.Server) bool {
			return s.Instance == m.id && (s.Voter || s.Lost == 0)
		})
		suspended := !view.HasState(m.revision) && t.offers.exhausted(m.revision, time.Now())
		view.Instances = append(view.Instances, revision.Instance{
			ID: m.id, Revision: m.revision, Fitness: fitness,
			CanLead: electable && !suspended && t.registry.blocklist.reason(m.id) == "",
		})
	}
	return view
}

// outvoted returns the instance that should coordinate, if it has another revision than this one.
func (t *transfers) outvoted(view revision.Cluster) (revision.Instance, bool) {
	next := revision.Choose(view)
	return next, next.ID != "" && next.Revision != t.revision
}

// TransferIfOutvoted returns a *raftcoord.HandOverError if the next attempt belongs to another
// revision. It is called between attempts.
func (c *Node) TransferIfOutvoted(ctx context.Context) error { return c.transfers.ifOutvoted(ctx) }

func (t *transfers) ifOutvoted(ctx context.Context) error {
	all, _ := t.registry.present()
	return t.transfer(ctx, t.survey(all))
}

// Outvoted reports whether TransferIfOutvoted would transfer the leadership now.
func (c *Node) Outvoted() bool {
	all, _ := c.registry.present()
	return c.nextRevision(all) != c.revision
}

// nextRevision implements moveJudge.
func (c *Node) nextRevision(all []*remote) string {
	if next, outvoted := c.transfers.outvoted(c.transfers.survey(all)); outvoted {
		return next.Revision
	}
	return c.revision
}

// hasRun implements transferNode.
func (c *Node) hasRun() bool { return c.coordinated > 0 || c.follower.current() != nil }

// isStopping implements transferNode.
func (c *Node) isStopping() bool { return c.moves.stopping.Load() }

// transfer returns a *raftcoord.HandOverError if, according to view, the next attempt belongs to
// another revision. It first nominates an instance of that revision.
func (t *transfers) transfer(ctx context.Context, view revision.Cluster) error {
	next, outvoted := t.outvoted(view)
	if !outvoted {
		return nil
	}
	if err := t.nominate(ctx, view, next); err != nil {
		return err
	}
	if !view.HasState(next.Revision) {
		t.offers.add(next.Revision, time.Now())
	}
	return &raftcoord.HandOverError{To: next.ID, Cause: errTransfer, Planned: true}
}

// nominate prepares the transfer of the leadership to the instance next. It records that instance's
// revision as the chosen one. It also registers an attempt that never runs, whose workers are the
// instances with that revision. The next leader then waits for exactly those instances.
//
// A revision that lacks a majority of cluster.expect is not recorded. Its leader would otherwise
// begin at once, instead of waiting in awaitMajority.
func (t *transfers) nominate(ctx context.Context, view revision.Cluster, next revision.Instance) error {
	state := t.raft.State()
	// Nothing needs to be recorded for a worker of the last attempt that has the current revision.
	if next.Revision == view.Current && tookPart(next.ID, state) || view.Lacks(next.Revision) > 0 {
		return nil
	}
	a := raftcoord.NewAttempt{Attempt: state.Attempt + 1, Leader: view.Leader}
	for _, in := range view.Instances {
		if in.Revision == next.Revision {
			a.Members = append(a.Members, in.ID)
		}
	}
	return t.registerRevision(ctx, next.Revision, a)
}

// registerRevision replicates the start of an attempt with the given revision. A revision record
// expires when a later attempt than its own is registered (see revision.Stored). The new record
// therefore precedes the attempt in the log, or there would be a moment without a valid record.
func (t *transfers) registerRevision(ctx context.Context, chosen string, a raftcoord.NewAttempt) error {
	stored := revision.Stored(t.raft.State())
	if err := t.node.Replicate(ctx, stored.With(chosen).Command(a.Attempt), a); err != nil {
		return err
	}
	switch {
	case chosen == stored.Previous:
		t.opts.Settings.Logger.Warn("the job returns to its previous revision", "revision", chosen, "from", stored.Current,
			"instances", a.Members)
	case chosen != stored.Current && stored.Current != "":
		t.opts.Settings.Logger.Info("the job changes its revision", "revision", chosen, "from", stored.Current,
			"instances", a.Members)
	}
	return nil
}

// proveRevision marks the current revision as proven, before its first checkpoint can commit.
// Replicate calls it before it appends each prepared checkpoint p to the Raft log. It also drops the
// result of this instance's earlier checks, and writes the revision to the checkpoint store, where a
// cluster that is formed later finds it.
func (t *transfers) proveRevision(ctx context.Context, p raftcoord.Prepared) error {
	state := t.raft.State()
	stored := revision.Stored(state)
	if stored.Current != t.revision || state.Attempt != p.Attempt {
		return nil // Raft refuses the checkpoint
	}
	t.check.forget()
	t.markRevision(ctx, p.Attempt)
	if stored.Proven {
		return nil
	}
	stored.Proven = true
	return t.raft.Apply(ctx, stored.Command(p.Attempt))
}

// SeesOtherRevision reports whether an instance with another revision is connected to this leader.
func (c *Node) SeesOtherRevision() bool {
	all, _ := c.registry.present()
	return slices.ContainsFunc(all, func(m *remote) bool { return m.revision != c.revision })
}

// handBack handles an error that would end the job. If this instance's revision has no checkpoint
// yet and another revision can continue, handBack returns a *raftcoord.HandOverError. Otherwise it
// returns cause.
func (t *transfers) handBack(ctx context.Context, cause error) error {
	if revision.Stored(t.raft.State()).HasState(t.revision) {
		return cause
	}
	t.check.attemptFailed(cause)
	if err := t.awaitOtherRevision(ctx); err != nil {
		return err
	}
	if err := t.ifOutvoted(ctx); err != nil {
		return fmt.Errorf("%w, because revision %s cannot run: %w", err, t.revision, redact.Text(cause))
	}
	return cause
}

// awaitOtherRevision waits for the members that might continue the job in place of this leader. An
// ephemeral cluster also waits for silent ones, until it removes them. They may be stalled, and a
// leader that gives up ends all connected instances.
func (t *transfers) awaitOtherRevision(ctx context.Context) error {
	wait := t.settings.Wait
	if t.settings.Ephemeral {
		wait += t.settings.RemoveAfter
	}
	_, err := t.node.gather(ctx, wait, func(all []*remote) bool {
		view := t.survey(all)
		if !t.settings.Ephemeral {
			return view.Connecting == 0
		}
		_, outvoted := t.outvoted(view)
		return view.Connecting == 0 && (outvoted || view.Absent == 0)
	})
	return err
}

// A revision that gets the leadership maxOffers times without making a checkpoint gets it again
// only once per offerPause. The job then runs even if every transfer fails.
const (
	maxOffers  = 3
	offerPause = time.Minute
)

// offers counts the transfers to an unproven revision. Any goroutine may use it.
type offers struct {
	mu       sync.Mutex
	revision string
	count    int
	last     time.Time
}

func (o *offers) add(revision string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.revision != revision {
		o.revision, o.count = revision, 0
	}
	o.count, o.last = o.count+1, now
}

// exhausted reports whether the revision must wait before it gets the leadership again.
func (o *offers) exhausted(revision string, now time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.revision == revision && o.count >= maxOffers && now.Sub(o.last) < offerPause
}
