package task

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"pgregory.net/rapid"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// cut is a checkpoint as all subtasks have reported it.
type cut struct {
	reports   int
	positions map[int32]int
	counts    counts
	// overtaken are what each subtask has kept, in its order.
	overtaken map[int][]Overtaken
	overtook  bool
}

// restoredTo is what subtask to gets first: what it has kept itself, and then what others have kept of the way to it.
func (c *cut) restoredTo(to int) (first []Restored) {
	var later []Restored
	for by, all := range c.overtaken {
		for _, o := range all {
			r := Restored{Chain: chainOf(o.Targets[0]), Target: o.Targets[0], From: o.From, Records: o.Records}
			switch {
			case o.To != to:
			case by == to:
				first = append(first, r)
			default:
				later = append(later, r)
			}
		}
	}
	return append(first, later...)
}

// chainOf is the chain of countPlan that has a target behind an edge.
func chainOf(t topology.Target) int {
	if t.Kind == topology.ToStep {
		return 1
	}
	return 2 + t.Index
}

// flight is an attempt of the job of countPlan over one or two instances, from one of its checkpoints.
type flight struct {
	subtasks, instances, limit, batch int
	alignment                         Alignment
	keys                              [][]string
	// barriers is how many there are before the final one.
	barriers int
	// early has the first one come at the start, while what was restored still waits.
	early  bool
	mu     sync.Mutex
	cuts   map[record.CheckpointID]*cut
	sinks  []*collector
	subs   []*Subtask
	wakers []Waker
	meshes []*exchange.Mesh
	// replayed counts the subtasks that have said so.
	replayed int
	// atStart triggers the barriers that come before any record, nil for none.
	atStart func()
}

func (f *flight) cutOf(n record.CheckpointID) *cut {
	if f.cuts[n] == nil {
		f.cuts[n] = &cut{positions: map[int32]int{}, counts: counts{}, overtaken: map[int][]Overtaken{}}
	}
	return f.cuts[n]
}

func (f *flight) report(_ context.Context, r Report) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Replayed {
		f.replayed++
		if f.replayed == f.subtasks {
			for _, s := range f.subs {
				s.Resume()
			}
		}
		return nil
	}
	c := f.cutOf(r.Checkpoint)
	c.reports++
	c.overtook = c.overtook || r.Overtook
	for _, p := range r.Positions {
		c.positions[p.Partition] = int(p.Offset)
	}
	for _, h := range r.States {
		for _, line := range parseLines(h.Inline) {
			c.counts[line.key] += line.count
		}
	}
	return nil
}

type line struct {
	key   string
	count uint64
}

func parseLines(inline []byte) (lines []line) {
	for len(inline) > 0 {
		var l line
		n, _ := fmt.Sscanf(string(inline), "%1s=%d\n", &l.key, &l.count)
		if n < 2 {
			return append(lines, line{"damaged", 0})
		}
		lines = append(lines, l)
		inline = inline[len(fmt.Sprintf("%s=%d\n", l.key, l.count)):]
	}
	return lines
}

// build makes the subtasks, the odd ones in a second instance where there is one.
func (f *flight) build(t *rapid.T, from *cut) {
	plan := countPlan(f.subtasks)
	f.cuts, f.subs, f.sinks = map[record.CheckpointID]*cut{}, make([]*Subtask, f.subtasks), make([]*collector, f.subtasks)
	f.wakers, f.replayed = nil, 0
	for range f.subtasks {
		f.wakers = append(f.wakers, NewWaker())
	}
	f.meshes = nil
	for here := range f.instances {
		f.meshes = append(f.meshes, exchange.NewMesh(exchange.MeshOptions{
			Edges: len(plan.Edges), Subtasks: f.subtasks, Limit: f.limit, Peers: f.instances - 1,
			Forward: func(int) bool { return false },
			Wake:    func(i int) { f.wakers[i].Wake() },
			Peer: func(i int) int {
				if i%f.instances == here {
					return exchange.Here
				}
				return 0
			},
		}))
	}
	in := &script{keys: f.keys, read: make([]int, len(f.keys)), trigger: map[int]func(){}}
	left := 0
	for p := range f.keys {
		in.read[p] = from.positions[int32(p)]
		left += (len(f.keys[p]) - in.read[p] + f.batch - 1) / f.batch
	}
	f.plan(in, left)
	for i := range f.subs {
		f.add(t, i, in, from)
	}
}

// plan puts the barriers between the batches that are left.
func (f *flight) plan(in *script, left int) {
	for n := 1; n <= f.barriers+1; n++ {
		at, before := max(1, left*n/(f.barriers+1)), func() {}
		if left == 0 || f.early && n == 1 {
			at = 0
		}
		if in.trigger[at] != nil {
			before = in.trigger[at]
		}
		in.trigger[at] = func() {
			before()
			for _, s := range f.subs {
				s.Trigger(record.Barrier{Checkpoint: record.CheckpointID(n), Final: n == f.barriers+1})
			}
		}
	}
	f.atStart = in.trigger[0]
}

func (f *flight) add(t *rapid.T, i int, in *script, from *cut) {
	plan := countPlan(f.subtasks)
	src := &scriptSource{script: in, batch: f.batch}
	positions := map[record.SourcePartition]record.Position{}
	for p, owner := range plan.Sources[0].Owner {
		if int(owner) == i {
			src.mine = append(src.mine, p)
			positions[record.SourcePartition{Partition: int32(p)}] = record.Position{
				Partition: int32(p), Offset: int64(in.read[p]),
			}
		}
	}
	table := &tableMap{m: map[string][]byte{}}
	for k, n := range from.counts {
		if int(plan.Edges[0].Route[record.GroupOf([]byte(k), groups)]) == i {
			table.m[k] = binary.BigEndian.AppendUint64(nil, n)
		}
	}
	sink := &collector{
		rand: rand.New(rand.NewPCG(1, uint64(i))), wake: f.wakers[i].Wake, now: map[int][]record.Record{},
		sealed: map[record.CheckpointID]map[int][]record.Record{},
	}
	s, err := New(Options{
		Index: i, Plan: plan, Waker: f.wakers[i], Source: src, Sink: sink, Mesh: f.meshes[i%f.instances],
		InFlight:  f.barriers + 1,
		State:     func(int) (State, error) { return mapState{table}, nil },
		Positions: positions, Logger: slog.New(slog.DiscardHandler), Report: f.report, Alignment: f.alignment,
		Restored: from.restoredTo(i),
		Paused:   len(from.overtaken) > 0,
		Keep: func(_ context.Context, n record.CheckpointID, _ int, overtaken []Overtaken) (record.InFlight, error) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.cutOf(n).overtaken[i] = overtaken
			return record.InFlight{}, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	sink.written, f.sinks[i], f.subs[i] = s.Written, sink, s
}

// run runs the attempt to its final barrier.
func (f *flight) run(t *rapid.T) {
	stuck, cancel := context.WithTimeoutCause(context.Background(), time.Minute, errors.New("the subtasks are stuck"))
	defer cancel()
	linked, unlink := context.WithCancel(stuck)
	defer unlink()
	var links errgroup.Group
	if f.instances > 1 {
		a, b := net.Pipe()
		for i, conn := range []net.Conn{a, b} {
			links.Go(func() error { return f.meshes[i].Link(0, conn).Run(linked) })
		}
	}
	g, ctx := errgroup.WithContext(stuck)
	for _, s := range f.subs {
		s.Begin(record.Identity{TransactionalID: "t"})
	}
	if f.atStart != nil {
		f.atStart()
	}
	for _, s := range f.subs {
		g.Go(func() error { return s.Run(ctx) })
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	unlink()
	if err := links.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}

// results are what readers see: how often each record was copied, and the last count of each key.
type results struct {
	raw     map[string]int
	counted counts
}

// add reads the output of checkpoints up to n.
func (r *results) add(t *rapid.T, f *flight, n record.CheckpointID) {
	for c := record.CheckpointID(1); c <= n; c++ {
		for _, s := range f.sinks {
			for _, rec := range s.sealed[c][0] {
				r.raw[fmt.Sprintf("%d/%d", rec.Partition, rec.Offset)]++
			}
			for _, rec := range s.sealed[c][1] {
				v := binary.BigEndian.Uint64(rec.Value)
				if v != r.counted[string(rec.Key)]+1 {
					t.Fatalf("checkpoint %d: key %s counted %d after %d", c, rec.Key, v, r.counted[string(rec.Key)])
				}
				r.counted[string(rec.Key)] = v
			}
		}
	}
}

// TestOvertakenRecordsComeBackOnce ends attempts at random checkpoints, aligned or not, and goes on
// from there: each record has its results once in what was committed.
func TestOvertakenRecordsComeBackOnce(t *testing.T) {
	overtaken, cuts := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		f := &flight{
			subtasks: rapid.IntRange(1, 3).Draw(t, "subtasks"),
			limit:    rapid.SampledFrom([]int{1, 200, 1 << 20}).Draw(t, "limit"),
			batch:    rapid.IntRange(1, 7).Draw(t, "batch"), barriers: rapid.IntRange(1, 4).Draw(t, "barriers"),
			keys: rapid.SliceOfN(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f", "g"}), 3, 20),
				6, 6).Draw(t, "keys"),
		}
		f.instances = min(f.subtasks, rapid.IntRange(1, 2).Draw(t, "instances"))
		from, seen := &cut{}, results{map[string]int{}, counts{}}
		for again := rapid.IntRange(1, 2).Draw(t, "attempts"); again >= 0; again-- {
			f.alignment = rapid.SampledFrom([]Alignment{
				{Unaligned: true}, {Timeout: time.Microsecond}, {Timeout: time.Millisecond}, {},
			}).Draw(t, "alignment")
			f.early = rapid.Bool().Draw(t, "early")
			f.build(t, from)
			f.run(t)
			n := record.CheckpointID(f.barriers + 1)
			if again > 0 {
				n = record.CheckpointID(rapid.IntRange(1, f.barriers).Draw(t, "last committed"))
			}
			seen.add(t, f, n)
			from = f.cuts[n]
			if from.reports != f.subtasks {
				t.Fatalf("%d reports of checkpoint %d", from.reports, n)
			}
			cuts++
			for _, o := range from.overtaken {
				overtaken += len(o)
			}
		}
		want, records := counts{}, map[string]int{}
		for p, keys := range f.keys {
			for at, k := range keys {
				want[k]++
				records[fmt.Sprintf("%d/%d", p, at)]++
			}
		}
		if !maps.Equal(seen.raw, records) || !maps.Equal(seen.counted, want) || !maps.Equal(from.counts, want) {
			t.Fatalf("%d copies of %d records; counted %v, state %v, want %v",
				len(seen.raw), len(records), seen.counted, from.counts, want)
		}
		if len(from.overtaken) > 0 {
			t.Fatal("the final barrier has overtaken something")
		}
	})
	t.Logf("%d channels with something in flight at %d checkpoints", overtaken, cuts)
	if overtaken == 0 {
		t.Error("no barrier has overtaken anything")
	}
}

// TestACheckpointWaitsForItsBarriersToLeave: the subtask has passed the barrier everywhere, but it
// stands behind a batch that another instance does not take. Only when it overtakes that batch is
// all known that was in flight.
func TestACheckpointWaitsForItsBarriersToLeave(t *testing.T) {
	waker := NewWaker()
	mesh := exchange.NewMesh(exchange.MeshOptions{
		Edges: 3, Subtasks: 2, Limit: 1000, Peers: 1, Forward: func(int) bool { return false },
		Wake: func(int) { waker.Wake() },
		Peer: func(i int) int { return i - 1 }, // the second one is elsewhere, and there is no link to it
	})
	sink := &collector{
		rand: rand.New(rand.NewPCG(1, 1)), wake: func() {}, now: map[int][]record.Record{},
		sealed: map[record.CheckpointID]map[int][]record.Record{},
	}
	s, err := New(Options{
		Plan: countPlan(2), Waker: waker, Source: &scriptSource{script: &script{}}, Sink: sink, Mesh: mesh, InFlight: 1,
		State:     func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
		Alignment: Alignment{Timeout: time.Hour}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	sink.written = s.Written
	b := record.Barrier{Checkpoint: 1}
	mesh.Channel(1, 0, 1).Send(exchange.Message{Batch: &record.Batch{Records: []record.Record{{Offset: 7}}}})
	for edge := range 3 { // as the link would bring them
		mesh.Channel(edge, 1, 0).Send(exchange.Message{Barrier: b})
	}
	s.Begin(record.Identity{TransactionalID: "t"})
	s.Trigger(b)
	turn := func() {
		for range 100 { // the sink is full now and then
			if _, err := s.turn(); err != nil {
				t.Fatal(err)
			}
		}
	}
	turn()
	if len(s.reporter.handoff) != 0 || len(s.open) != 1 || s.open[0].left != 0 {
		t.Fatalf("%d checkpoints are complete, %d open", len(s.reporter.handoff), len(s.open))
	}
	s.commands.expire(1)
	turn()
	if len(s.reporter.handoff) != 1 {
		t.Fatal("the checkpoint is not complete when its time is over")
	}
	cp := <-s.reporter.handoff
	if len(cp.overtaken) != 1 || cp.overtaken[0].Edge != 1 || cp.overtaken[0].To != 1 ||
		cp.overtaken[0].Records[0].Offset != 7 {
		t.Errorf("in flight were %+v", cp.overtaken)
	}
}

// TestOlderResultsComeFirst, whichever chain has them and whichever writes to the same output.
func TestOlderResultsComeFirst(t *testing.T) {
	plan := countPlan(1)
	plan.Edges[2].Out = plan.Edges[1].Out // the counts go where the records go
	const old = 10
	var restored []Restored
	for range old {
		restored = append(restored, Restored{
			Chain: 2, Target: plan.Edges[1].Out[0], Records: []record.Record{{Key: []byte("old")}},
		})
	}
	got := runAlone(t, plan, []string{"a", "b", "c", "d"}, 1, restored)[0]
	if len(got) != old+2*4 {
		t.Fatalf("%d results", len(got))
	}
	for i, r := range got {
		if (string(r.Key) == "old") != (i < old) {
			t.Errorf("result %d is of key %s", i, r.Key)
		}
	}
}

// TestNothingIsReadBehindWhatIsRestored, until all subtasks are done with that: each restart would
// add what the channels hold to the next checkpoint.
func TestNothingIsReadBehindWhatIsRestored(t *testing.T) {
	plan, waker := countPlan(1), NewWaker()
	restored := Restored{Chain: 1, Target: plan.Edges[0].Out[0], Records: []record.Record{{Key: []byte("a")}}}
	in := &script{keys: [][]string{{"b"}}, read: []int{0}}
	sink := &collector{rand: rand.New(rand.NewPCG(1, 1)), wake: func() {}, now: map[int][]record.Record{}}
	s, err := New(Options{
		Plan: plan, Waker: waker, Source: &scriptSource{script: in, batch: 1, mine: []int{0}}, Sink: sink,
		Mesh: exchange.NewMesh(exchange.MeshOptions{
			Edges: 3, Subtasks: 1, Limit: 1000, Forward: func(int) bool { return false }, Wake: func(int) {},
		}),
		State:     func(int) (State, error) { return mapState{&tableMap{m: map[string][]byte{}}}, nil },
		Positions: map[record.SourcePartition]record.Position{{}: {}},
		Restored:  []Restored{restored, restored, restored}, Paused: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	if n := s.Waiting(); n != 3 {
		t.Errorf("%d of 3 restored records are waiting", n)
	}
	s.Begin(record.Identity{TransactionalID: "t"})
	turn := func() {
		for range 100 { // the sink is full now and then
			if _, err := s.turn(); err != nil || len(s.pause.replayed) > 0 && len(s.chains[1].ahead) > 0 {
				t.Fatalf("%d batches are left when the subtask says that it has replayed: %v", len(s.chains[1].ahead), err)
			}
		}
	}
	turn()
	if len(s.pause.replayed) != 1 || in.read[0] != 0 {
		t.Fatalf("told %d times that it has replayed, and read %d records before the others have",
			len(s.pause.replayed), in.read[0])
	}
	s.Resume()
	turn()
	if in.read[0] != 1 {
		t.Error("it does not read when all have replayed")
	}
	if n := s.Waiting(); n != 0 {
		t.Errorf("%d records are waiting after all are processed", n)
	}
}
