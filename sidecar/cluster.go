package sidecar

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/peer"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
)

// cluster is this instance among those of the job: either it coordinates, or it works for the one that does.
type cluster struct {
	job      *Job
	settings *Clustering
	port     *peer.Node
	raft     *raftcoord.Node
	roster   *roster
	links    *links
	follower *follower
	refused  refusals
	// coordinated is the last attempt that this process has coordinated, -1 before. The coordinating goroutine owns it.
	coordinated record.Attempt
	// yielded is the last committed checkpoint, plus one, when this instance let others go on with their pipeline, 0 before; yields is how often it has since. The
	// coordinating goroutine owns both.
	yielded record.CheckpointID
	yields  int
	// failed is how many attempts in a row have failed here, and for the sake of nobody else. The coordinating goroutine owns it.
	failed int
	// drained says that a stop was carried out while this instance led, unfinished why it could not be. The coordinating goroutine owns
	// both.
	drained    bool
	unfinished error
	// removing is full while an instance is being removed.
	removing chan struct{}
	// ended gets why the instance's part is over: inOrder after a stop in order.
	ended chan error
}

// joinCluster opens the port for the others, and Raft's log.
func (j *Job) joinCluster() (*cluster, error) {
	s := j.settings.Cluster
	c := &cluster{job: j, settings: s, coordinated: -1, removing: make(chan struct{}, 1), ended: make(chan error, 1)}
	pipeline, err := pipelineDigest(j.settings)
	if err != nil {
		return nil, err
	}
	port, err := peer.Listen(peer.Options{
		Listen: s.Listen, Advertise: s.Advertise, Job: j.settings.Job, Instance: j.settings.Instance, Build: j.settings.Version,
		Pipeline: pipeline, TLS: s.TLS, Plaintext: s.Plaintext, Logger: j.settings.Logger, Refused: c.refused.add,
	})
	if err != nil {
		return nil, fmt.Errorf("cluster.listen: %w", err)
	}
	node, err := raftcoord.Open(raftcoord.Options{
		Job: j.settings.Job, Peer: port, Dir: s.Dir, Peers: s.Peers, DNS: s.DNS, Expect: s.Expect,
		Heartbeat: s.Heartbeat, Election: s.Election, Lease: s.Lease, Logger: j.settings.Logger,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cluster.dir: %w", err), port.Close())
	}
	c.port, c.raft = port, node
	c.roster, c.links, c.follower = newRoster(s.MemberTimeout, c.has, j.settings.Logger), newLinks(port), newFollower(c)
	c.roster.pipeline = pipeline
	port.Handle(peer.KindControl, c.roster.serve)
	port.Handle(peer.KindExchange, c.links.offer)
	return c, nil
}

// run takes part until a stop is carried out (nil), ctx ends, or something comes up that no other attempt can mend.
func (c *cluster) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	stop := context.AfterFunc(ctx, c.links.close)
	defer stop()
	serving, shut := context.WithCancel(context.WithoutCancel(ctx)) // the port is open until leadership is handed over
	g.Go(func() error { return c.port.Serve(serving) })
	g.Go(func() error {
		defer shut()
		return c.raft.Run(ctx, c.lead)
	})
	g.Go(func() error { return c.follower.run(ctx) })
	g.Go(func() error {
		select {
		case err := <-c.ended:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	err := g.Wait()
	var ending inOrder
	if errors.As(err, &ending) {
		c.job.ending = string(ending)
		return nil
	}
	return err
}

// end says that this instance's part is over. The first word counts.
func (c *cluster) end(err error) {
	select {
	case c.ended <- err:
	default:
	}
}

// errNobodyCoordinates is why an instance cannot complete a stop.
var errNobodyCoordinates = errors.New("no instance coordinates the job, as most of the voters do not answer")

// undrained ends a stop of this instance while nobody could take its work over.
func (c *cluster) undrained() error {
	return &StopError{Cause: errNobodyCoordinates, Checkpoint: c.raft.State().Committed}
}

// lead coordinates the job while this instance leads. When a stop has drained it, or has met with a failure, it returns for another
// instance to take over, which the follower waits for; where it is called again nobody has.
func (c *cluster) lead(ctx context.Context) error {
	switch {
	case c.drained:
		c.end(inOrder(endingDrained))
		return nil
	case c.unfinished != nil:
		c.end(c.unfinished)
		return c.unfinished
	}
	c.roster.open(ctx)
	defer c.roster.close()
	if err := c.yield(ctx); err != nil {
		return err
	}
	err := c.job.attempts(ctx)
	if ctx.Err() != nil {
		c.log().Info("this instance does not coordinate the job any more", "because", context.Cause(ctx))
		return context.Cause(ctx)
	}
	if err == nil {
		c.drained = true
		return nil
	}
	if errors.Is(err, errGivesWay) {
		return err
	}
	if errors.Is(err, raftcoord.ErrNotLeader) || errors.Is(err, raftcoord.ErrUncertain) {
		return err // the end of ctx is on its way: at a stop the others may be gone already
	}
	if c.job.stopping() && !failure.IsFinal(err) {
		c.unfinished = err
		return err
	}
	// An instance that is older than the last checkpoint ends alone: newer ones can go on.
	lost := (*LostCheckpointError)(nil)
	if alone := failure.IsLocal(err) || errors.As(err, &lost) && lost.OtherVersion(); failure.NeedsIntervention(err) && !alone {
		c.roster.endJob(failure.ToFault(c.job.settings.Instance, err))
	}
	c.end(err)
	return err
}

// expected are the other instances that should be there when this one begins its next attempt.
func (c *cluster) expected() []string {
	var servers []string
	for _, s := range c.raft.Status().Servers {
		servers = append(servers, s.Instance)
	}
	return expectedMembers(c.port.Instance(), c.coordinated, c.raft.State(), servers)
}

// has says whether an instance is in the cluster.
func (c *cluster) has(instance string) bool {
	return slices.ContainsFunc(c.raft.Status().Servers, func(s raftcoord.Server) bool { return s.Instance == instance })
}

// newest is the last attempt that the instances agreed on, 0 where there is no other instance.
func (c *cluster) newest() record.Attempt {
	if c == nil {
		return 0
	}
	return c.raft.State().Attempt
}

// led says whether any instance coordinates the job, or does within the time of two elections.
func (c *cluster) led(ctx context.Context) bool { return c.await(ctx.Done()) }

// succeeded says, after this instance was deposed, whether there is another coordinator, or this one again, within the time of two
// elections. At a stop it does not wait.
func (c *cluster) succeeded() bool { return c.await(c.job.stop) }

// await waits for a coordinator, for the time of two elections unless given is closed first.
func (c *cluster) await(given <-chan struct{}) bool {
	return c.leads(given, func(leader string) bool { return leader != "" })
}

// outlast waits until Raft does not hold for a leader any more that this instance has lost: it notices that later than the connection does.
func (c *cluster) outlast(ctx context.Context, lost string) {
	c.leads(ctx.Done(), func(leader string) bool { return leader != lost })
}

// leads waits until who leads, or nobody, is as wanted, for the time of two elections unless given is closed first.
func (c *cluster) leads(given <-chan struct{}, wanted func(leader string) bool) bool {
	timeout := time.NewTimer(2 * (c.settings.Heartbeat + c.settings.Election))
	defer timeout.Stop()
	for {
		changed := c.raft.Changed()
		if leader, _ := c.raft.Leader(); wanted(leader) {
			return true
		}
		select {
		case <-changed:
		case <-given:
			return false
		case <-timeout.C:
			return false
		}
	}
}

func (c *cluster) log() *slog.Logger { return c.job.settings.Logger }

// owner names whoever decides that an attempt may begin, in the names of runs: all that it numbers come after each other.
func (j *Job) owner() string {
	peers := j.peers.Load()
	if peers == nil {
		return j.lease.ID()
	}
	sum := sha256.Sum256([]byte(peers.raft.State().Cluster))
	return hex.EncodeToString(sum[:])[:checkpoint.InstanceIDLength]
}

// refusals counts connections that were refused, by reason.
type refusals struct {
	mu sync.Mutex
	of map[string]int64
}

func (r *refusals) add(reason peer.Reason) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.of == nil {
		r.of = map[string]int64{}
	}
	r.of[string(reason)]++
}

func (r *refusals) counts() map[string]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := map[string]int64{} // also where nobody was refused: for programs that is no null
	maps.Copy(counts, r.of)
	return counts
}
