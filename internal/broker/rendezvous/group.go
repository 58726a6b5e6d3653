package rendezvous

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/seldom"
)

const (
	// MaxMetadata limits the metadata of a member, in bytes. A member with more is ignored.
	MaxMetadata = 1024
	// MaxMembers limits the members in a View.
	MaxMembers = 2000
	// maxResponse limits a response of a broker, in bytes.
	maxResponse = 16 << 20
	// maxHeartbeatInterval bounds the time until a member learns of a rebalance.
	maxHeartbeatInterval = 500 * time.Millisecond
)

// Options name a group.
type Options struct {
	Kafka kafka.Options
	// Name is the group ID. Job is sent as the protocol name in JoinGroup. The members of a group
	// need a protocol in common, so the broker refuses the instances of another job.
	Name, Job string
	// Session is the time without a heartbeat after which the broker removes a member.
	Session time.Duration
	Logger  *slog.Logger
}

// View is what a member knows about its group.
type View struct {
	// Members is the metadata of the members as last seen, with the group's leader first. Callers
	// must not modify it.
	Members [][]byte
	// Connected is true if this process has joined the group, and no request has failed since.
	Connected bool
	// Stable is true if Connected is, and Members belongs to the group's current generation as of
	// the last heartbeat. It is false from a change of this member's metadata until the next join
	// is done.
	Stable bool
}

// Group is this process's membership in a group.
type Group struct {
	opts    Options
	failing seldom.Log
	// published receives a value when the metadata changes.
	published chan struct{}
	mu        struct {
		sync.Mutex
		metadata []byte
		view     View
	}
}

// New returns a Group that Run joins.
func New(o Options) *Group { return &Group{opts: o, published: make(chan struct{}, 1)} }

// Publish sets the metadata of this member. A change causes a rebalance. Publish does not block.
func (g *Group) Publish(metadata []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if bytes.Equal(metadata, g.mu.metadata) {
		return
	}
	g.mu.metadata, g.mu.view.Stable = bytes.Clone(metadata), false
	select {
	case g.published <- struct{}{}:
	default:
	}
}

// View returns the group as last seen.
func (g *Group) View() View {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.view
}

func (g *Group) update(change func(*View)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.mu.view)
}

// takeMetadata returns the metadata for the next JoinGroup.
func (g *Group) takeMetadata() []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-g.published:
	default:
	}
	return g.mu.metadata
}

// Run keeps this process in the group until ctx ends, and then leaves the group. It returns a
// *RefusedError if the brokers refuse the first join. All later errors are retried: instances that
// have found each other work without the group, so its failure should not stop them.
func (g *Group) Run(ctx context.Context) error {
	client, err := kgo.NewClient(append(kafka.Franz(g.opts.Kafka), kgo.FetchMaxBytes(maxResponse),
		kgo.BrokerMaxReadBytes(maxResponse))...)
	if err != nil {
		return fmt.Errorf("client for the consumer group %s: %w", g.opts.Name, err)
	}
	defer client.Close()
	m := &member{opts: g.opts, client: client}
	defer m.leave(context.WithoutCancel(ctx))
	defer g.update(func(v *View) { *v = View{} })
	delay := backoff.Delay{Min: 20 * time.Millisecond, Max: time.Second}
	for ctx.Err() == nil {
		err := g.generation(ctx, m)
		if errors.Is(err, kerr.UnknownMemberID) {
			m.id = ""
		}
		// An ordinary rebalance keeps the member connected. Any other error does not, and neither
		// does the loss of the member ID.
		lost := err != nil && !needsRejoin(err) || m.id == ""
		g.update(func(v *View) { v.Stable, v.Connected = false, v.Connected && !lost })
		if err == nil || ctx.Err() != nil {
			continue
		}
		refused := g.refusal(err)
		if refused != nil && !m.joined {
			return refused
		}
		if needsRejoin(err) {
			// Join again soon. The member ID that comes with MEMBER_ID_REQUIRED expires if it is
			// not used.
			delay.Reset()
		} else {
			g.failing.Warn(g.opts.Logger, "the consumer group of the instances is unavailable; retrying", "group", g.opts.Name,
				"error", cmp.Or(refused, err))
		}
		_ = delay.Sleep(ctx) // the loop checks ctx
	}
	return nil
}

// generation joins the group and stays in one generation. It returns nil if the metadata has
// changed.
func (g *Group) generation(ctx context.Context, m *member) error {
	// A new member reads the others first, because its join may wait long for the rebalance.
	if m.id == "" {
		members, err := m.describe(ctx)
		if err == nil {
			g.update(func(v *View) { v.Members = members })
		} else if !needsRejoin(err) {
			return err
		}
	}
	if err := m.join(ctx, g.takeMetadata()); err != nil {
		return err
	}
	members, err := m.describe(ctx)
	if err != nil {
		return err
	}
	g.update(func(v *View) { *v = View{Members: members, Connected: true, Stable: len(g.published) == 0} })
	g.failing.Over(g.opts.Logger, "the consumer group of the instances is available again", "group", g.opts.Name)
	return g.sendHeartbeats(ctx, m)
}

// sendHeartbeats returns when a heartbeat fails, the metadata changes (nil), or ctx ends.
func (g *Group) sendHeartbeats(ctx context.Context, m *member) error {
	tick := time.NewTicker(min(g.opts.Session/10, maxHeartbeatInterval))
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-g.published:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err := m.heartbeat(ctx); err != nil {
			return err
		}
	}
}
