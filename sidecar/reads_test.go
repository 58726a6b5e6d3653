package sidecar_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/txsink"
)

// countsReply is a reply to a read of all keys of a bench.
type countsReply struct {
	Checkpoint record.CheckpointID
	Entries    []struct{ Value struct{ Count int } }
}

func (r *countsReply) counts() (counts []int, sum int) {
	for _, e := range r.Entries {
		counts, sum = append(counts, e.Value.Count), sum+e.Value.Count
	}
	return counts, sum
}

// stateClient reads all keys at one instance again and again.
type stateClient struct {
	last  atomic.Pointer[countsReply]
	reads atomic.Int64
	// replies may be read after stop.
	replies []*countsReply
	stop    func()
}

func readContinuously(t *testing.T, job *sidecar.Job) *stateClient {
	var keys []string
	for k := range 17 {
		keys = append(keys, fmt.Sprint("k", k))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	c := &stateClient{stop: func() { cancel(); reading.Wait() }}
	c.last.Store(new(countsReply))
	reading.Go(func() {
		for sleep.For(ctx, 5*time.Millisecond) == nil {
			text, err := job.LookupKeys(ctx, "count", keys)
			c.reads.Add(1)
			if refusal := (*admin.StateError)(nil); errors.As(err, &refusal) &&
				(refusal.Reason == admin.NoCheckpoint || refusal.Reason == admin.Unavailable) {
				continue
			}
			reply := new(countsReply)
			err = errors.Join(err, json.Unmarshal(text, reply))
			if err != nil || reply.Checkpoint < c.last.Load().Checkpoint {
				t.Errorf("after checkpoint %d: %s, %v", c.last.Load().Checkpoint, text, err)
				return
			}
			c.replies = append(c.replies, reply)
			c.last.Store(reply)
		}
	})
	t.Cleanup(c.stop)
	return c
}

// acceptReads reads at three instances while the coordinator is killed and returns. beforeKill
// chooses the moment of the kill.
func acceptReads(t *testing.T, e *kafkatest.Endpoint, beforeKill func(*ensemble, []*stateClient) (afterKill func())) {
	g := newEnsemble(t, e, 3, 3)
	var clients []*stateClient
	of := map[*instance]*stateClient{}
	start := func(m *instance) {
		m.start()
		of[m] = readContinuously(t, m.job)
		clients = append(clients, of[m])
	}
	step := func() {
		for range 5 {
			g.produce(37)
		}
		e.Until("every instance shows all records", func(context.Context) error {
			for m, c := range of {
				if _, sum := c.last.Load().counts(); m.job != nil && sum != g.produced {
					return fmt.Errorf("%s shows %d of %d", m.settings.Instance, sum, g.produced)
				}
			}
			return nil
		})
	}
	for _, m := range g.members {
		start(m)
	}
	step()
	coordinator := g.role(jobstatus.RoleCoordinator)
	afterKill := beforeKill(g, clients)
	coordinator.crash()
	afterKill()
	step()
	start(coordinator)
	step()
	g.stopAll()
	g.check()
	g.judgeReads(clients)
}

// judgeReads compares each reply with the input before the offsets that Kafka has committed for its
// checkpoint. It uses neither stored state nor manifests.
func (g *ensemble) judgeReads(clients []*stateClient) {
	committed, input := g.witnesses(), g.e.ReadCommitted(g.in)
	seen, replies := map[record.CheckpointID][]int{}, 0
	for _, c := range clients {
		c.stop()
		for _, reply := range c.replies {
			w, ok := committed[reply.Checkpoint]
			if !ok {
				g.t.Fatalf("a reply is of checkpoint %d, which Kafka has not committed", reply.Checkpoint)
			}
			if seen[w.Checkpoint] == nil {
				seen[w.Checkpoint] = countsBefore(input, w.Positions)
			}
			if got, _ := reply.counts(); !slices.Equal(got, seen[w.Checkpoint]) {
				g.t.Fatalf("checkpoint %d has the counts %v, want %v", w.Checkpoint, got, seen[w.Checkpoint])
			}
			replies++
		}
	}
	g.t.Logf("%d replies of %d checkpoints agree with the input", replies, len(seen))
}

func (g *ensemble) witnesses() map[record.CheckpointID]txsink.Witness {
	committed := map[record.CheckpointID]txsink.Witness{}
	for _, r := range g.e.ReadCommitted(g.settings.Ledger) {
		var w txsink.Witness
		if err := json.Unmarshal(r.Value, &w); err != nil {
			g.t.Fatal(err)
		}
		committed[w.Checkpoint] = w
	}
	return committed
}

func countsBefore(input []kafkatest.Record, positions []record.Position) []int {
	counts := make([]int, 17)
	for _, r := range input {
		var k int
		read := slices.ContainsFunc(positions, func(p record.Position) bool {
			return p.Partition == r.Partition && r.Offset < p.Offset
		})
		if _, err := fmt.Sscanf(string(r.Key), "k%d", &k); err == nil && read {
			counts[k]++
		}
	}
	return counts
}

// TestReadsShowCommittedState kills the coordinator while its EndTxn is held back, so that the
// store has a checkpoint with records that are not committed.
func TestReadsShowCommittedState(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		fake := kafkatest.Fake(t)
		acceptReads(t, fake.Endpoint, func(g *ensemble, clients []*stateClient) func() {
			committed, catalog := g.produced, g.catalog()
			held, killed := make(chan struct{}), make(chan struct{})
			hold, release := sync.OnceFunc(func() { close(held) }), sync.OnceFunc(func() { close(killed) })
			t.Cleanup(release)
			fake.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				if n, err := recordsInNewest(catalog); err != nil || n > committed {
					fake.SleepControl(func() { hold(); <-killed })
				}
				return nil, nil, false
			})
			g.produce(100)
			<-held
			for _, c := range clients {
				enough := c.reads.Load() + 30 // these take longer than an instance takes to notice a commit
				g.e.Until("more reads", func(context.Context) error {
					if n := c.reads.Load(); n < enough {
						return fmt.Errorf("%d of %d", n, enough)
					}
					return nil
				})
				if _, sum := c.last.Load().counts(); sum != committed {
					t.Errorf("a reply shows %d records, and %d are committed", sum, committed)
				}
			}
			return release
		})
	})
}

// recordsInNewest returns the number of input records in the newest checkpoint, committed or not.
func recordsInNewest(catalog *checkpoint.Catalog) (n int, err error) {
	refs, err := catalog.List(context.Background())
	if err != nil {
		return 0, err
	}
	m, err := catalog.Read(context.Background(), refs[0].Location, "")
	if err != nil {
		return 0, err
	}
	for _, p := range m.Positions {
		n += int(p.Offset)
	}
	return n, nil
}
