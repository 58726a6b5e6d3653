package deliver

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/files/filesink"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/deliver/layouts"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/topology"
)

const (
	// maxStopWait limits how long the final checkpoint waits for calls in flight. The wait is also
	// at most a fifth of the shutdown timeout.
	maxStopWait = 2 * time.Second
	// endPoll is the time between two checks of AwaitEnd.
	endPoll = 10 * time.Millisecond
)

// Group delivers the partitions that belong to the subtasks of one instance, for one attempt. Any
// goroutine may use it. In a pipeline without destinations it does nothing.
type Group struct {
	readers []*reader
	// bySubtask has the partitions whose cursors checkpoints store.
	// resuming has the others, whose cursors checkpoints only note; see package backlog.
	bySubtask, resuming map[int][]*partition
	stopWait            time.Duration
	// acknowledged has an element when a reader needs another checkpoint, as after a service has
	// acknowledged records.
	acknowledged chan struct{}
	// stop is closed by Stop, and stopped once no call is in flight any more.
	stop, stopped chan struct{}
	mu            struct {
		sync.Mutex
		// snapshot is the latest checkpoint that has taken cursors, and final that of Stop or 0.
		snapshot, final record.CheckpointID
		// restored is the checkpoint before the first one of the attempt.
		restored record.CheckpointID
	}
}

// Partitions returns the partition counts for NewGroup. all has the count of each topic. After a
// topic has grown, the job may still write only to its first partitions, and widths has how many
// those are. A keyed destination derives the partition of a key from the count, so it gets that
// smaller count.
func Partitions(g *topology.Graph, all, widths topology.Partitions) topology.Partitions {
	counts := maps.Clone(all)
	for _, sink := range g.ReadingBack() {
		if width, grown := widths[sink.Topic]; grown && followsKeys(topology.DestinationOf(sink)) {
			counts[sink.Topic] = width
		}
	}
	return counts
}

// followsKeys reports whether a destination depends on the order of the records of each key.
func followsKeys(to destination.Target) bool { return to.Keyed || len(to.Table.KeyNames()) > 0 }

// NewGroup returns the readers of the local subtasks. cursors, partitions and subtasks are those of
// the whole job. NewGroup does no I/O. catalog may be nil if partitions is. cursors covers only
// services. Any other destination stores its own, so its partitions start with unknown cursors.
func NewGroup(
	s *settings.Settings, catalog *checkpoint.Catalog, cursors []record.Position, partitions topology.Partitions,
	subtasks int, local []int,
) *Group {
	g := &Group{
		bySubtask: map[int][]*partition{}, resuming: map[int][]*partition{},
		stopWait:     min(maxStopWait, s.Timeouts.Shutdown/5),
		acknowledged: make(chan struct{}, 1), stop: make(chan struct{}), stopped: make(chan struct{}),
	}
	// next is the subtask that delivers partition 0 of the next sink with cursors of its own. Each such
	// sink goes on where the previous one has ended, so that small topics are spread too.
	next := 0
	for _, sink := range s.Graph.ReadingBack() {
		// Any destination but a service needs the partition counts.
		if !sink.Delivers() && partitions == nil {
			continue
		}
		r, all, first := newReader(s, sink, g.targetOf(s, catalog, sink)), cursors, 0
		r.catalog = catalog
		// Only the reader of a service has this channel; see targetOf.
		if r.acknowledged == nil {
			r.width = partitions[sink.Topic]
			all = unknownCursors(sink, r.width)
			first, next = next, next+r.unitOf(len(all)-1)+1
		}
		for i, c := range all {
			owner := (first + r.unitOf(i)) % subtasks
			if c.Topic != sink.Topic || !slices.Contains(local, owner) {
				continue
			}
			if p := r.add(c); r.acknowledged != nil {
				g.bySubtask[owner] = append(g.bySubtask[owner], p)
			} else {
				g.resuming[owner] = append(g.resuming[owner], p)
			}
		}
		if len(r.partitions) > 0 {
			g.readers = append(g.readers, r)
		}
	}
	return g
}

// unitOf returns the number under which a partition is assigned to a subtask. A destination that
// commits its partitions together has only one.
func (t *target) unitOf(partition int) int {
	if t.Together || t.table != nil {
		return 0
	}
	return partition
}

// targetOf opens the destination of a sink.
func (g *Group) targetOf(s *settings.Settings, catalog *checkpoint.Catalog, sink *topology.SinkNode) target {
	t := target{Target: topology.DestinationOf(sink)}
	t.to = t.Open(envOf(s, catalog, sink))
	if counted, ok := t.to.(interface{ Calls() *service.Stats }); ok {
		t.calls = counted.Calls()
	}
	if sink.Delivers() {
		t.acknowledged = g.acknowledged
	}
	if s.ExactlyOnce() {
		t.covering = g.covering
	}
	if joinable, ok := t.to.(destination.Joinable); ok && isWhole(s, sink) {
		t.table = g.newTable(joinable.Join())
	}
	return t
}

// SetRestored tells g the checkpoint that its attempt continues from. It must precede Run.
func (g *Group) SetRestored(n record.CheckpointID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.restored = n
}

// covering returns a checkpoint that includes every result that a reader can have fetched so far.
// A call to a service carries it, and the service may wait for that checkpoint when it reads a view.
//
// The last known commit would not do, because a reader can fetch the records of a commit before
// this instance learns of that commit. But the attempt commits a checkpoint only after each subtask
// has called Snapshot for it, so no commit is later than the last call of Snapshot.
func (g *Group) covering() record.CheckpointID {
	g.mu.Lock()
	defer g.mu.Unlock()
	// The final checkpoint waits for the calls in flight (see Snapshot). A call must not name it, or
	// the service and the checkpoint could wait for each other.
	if g.mu.final != 0 {
		return g.mu.final - 1
	}
	return max(g.mu.restored, g.mu.snapshot)
}

// lastSnapshot returns the latest checkpoint that can have committed; see covering.
func (g *Group) lastSnapshot() record.CheckpointID {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(g.mu.restored, g.mu.snapshot)
}

// Open returns the destination of a sink, for a command that reads it. The caller closes it.
func Open(s *settings.Settings, catalog *checkpoint.Catalog, sink *topology.SinkNode) destination.Destination {
	quiet := *s
	quiet.Logger = slog.New(slog.DiscardHandler)
	return topology.DestinationOf(sink).Open(envOf(&quiet, catalog, sink))
}

// envOf returns what the destination of a sink needs from the instance: a logger, a tracer, a way
// to write files, access to the sink's topic, and the database destinations of the other sinks.
// catalog is nil when envOf opens one of those other destinations.
func envOf(s *settings.Settings, catalog *checkpoint.Catalog, sink *topology.SinkNode) destination.Env {
	logger := s.Logger.With("sink", sink.Name)
	scratch := func() (filesink.Scratch, error) { return statedir.NewScratch(s) }
	newFiles := func(t *files.Target) destination.Destination {
		return filesink.New(filesink.Options{
			Target: t, S3: s.S3, Cloud: s.Cloud, NewScratch: scratch, Logger: logger,
			Notes: catalog.Notes("files"), AcceptLoss: s.AcceptLoss,
			Periods: layouts.Of(catalog).Periods,
		})
	}
	env := destination.Env{Sink: sink.Name, Topic: sink.Topic, Logger: logger, Tracer: s.Tracer, Files: newFiles}
	env.Iceberg = func(t *iceberg.Target) destination.Destination { return newIceberg(s, catalog, sink.Topic, logger, t) }
	env.Tombstones = topology.TombstonesOf(s.Graph, sink.Topic)
	env.NetChanges = topology.NetsAtTable(s.Graph, sink)
	env.OpenLog = func(ctx context.Context) (destination.Log, error) { return openLog(ctx, s.Kafka, sink) }
	env.Others = func() (others []destination.Destination) {
		for _, other := range s.Graph.ReadingBack() {
			if to := topology.DestinationOf(other); to.Table != nil && other.Name != sink.Name {
				others = append(others, to.Open(envOf(s, nil, other)))
			}
		}
		return others
	}
	if catalog != nil {
		env.Deliveries = newDeliveryNotes(catalog)
	}
	return env
}

// Run delivers until ctx ends or Stop is called. When a service has acknowledged records, its
// cursors are ahead of those in the latest checkpoint n. Only a later checkpoint can store them,
// so Run calls the function unsaved to report that. Run fails only if that function does.
func (g *Group) Run(ctx context.Context, unsaved func(ctx context.Context, n record.CheckpointID) error) error {
	defer close(g.stopped)
	if len(g.readers) == 0 {
		return nil
	}
	all, calls := errgroup.WithContext(ctx)
	reading, cancel := context.WithCancel(calls)
	for _, r := range g.readers {
		all.Go(func() error {
			r.run(reading, calls)
			return nil
		})
	}
	all.Go(func() error {
		defer cancel()
		return g.reportUnsaved(ctx, unsaved)
	})
	return all.Wait()
}

// reportUnsaved calls unsaved at most once between two checkpoints. A cursor that has passed only
// transaction markers does not count: each checkpoint writes markers, so the job would never idle.
func (g *Group) reportUnsaved(ctx context.Context, unsaved func(context.Context, record.CheckpointID) error) error {
	reported := record.CheckpointID(-1)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-g.stop:
			return nil
		case <-g.acknowledged:
		}
		g.mu.Lock()
		n := g.mu.snapshot
		g.mu.Unlock()
		if n == reported {
			continue
		}
		if err := unsaved(ctx, n); err != nil {
			return err
		}
		reported = n
	}
}

// Stop starts no further call, because n is the last checkpoint of the attempt. It does not block.
func (g *Group) Stop(n record.CheckpointID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.final == 0 {
		g.mu.final = n
		close(g.stop)
	}
}

// Snapshot returns the cursors of a subtask for checkpoint n. For the last checkpoint it first waits
// a limited time for the calls in flight and the open files, so that the next attempt does not repeat
// them.
func (g *Group) Snapshot(ctx context.Context, n record.CheckpointID, subtask int) (cursors []record.Position) {
	g.mu.Lock()
	g.mu.snapshot = max(g.mu.snapshot, n)
	final := g.mu.final == n
	g.mu.Unlock()
	// Waiting is useful only if the subtask delivers to a service, or if a writer has records that
	// are not durable yet.
	if final && (len(g.bySubtask[subtask]) > 0 || g.buffers()) {
		select {
		case <-g.stopped:
		case <-time.After(g.stopWait):
		case <-ctx.Done():
		}
	}
	for _, p := range g.bySubtask[subtask] {
		cursors = append(cursors, p.progress().cursor)
	}
	return append(cursors, delivered(g.resuming[subtask])...)
}

// delivered returns the cursors that destinations have reported. A destination still lacks a parked
// record, which lies before its cursor, so the cursor of such a partition counts as 0.
func delivered(partitions []*partition) (cursors []record.Position) {
	for _, p := range partitions {
		now := p.progress()
		if now.parks {
			now.cursor.Offset = 0
		}
		if now.cursor.Offset != unknownOffset {
			cursors = append(cursors, now.cursor)
		}
	}
	return cursors
}

// AwaitEnd waits until each partition has delivered all that it holds now, or is stuck.
func (g *Group) AwaitEnd(ctx context.Context, cluster *kafka.Cluster) error {
	g.Flush()
	for _, r := range g.readers {
		ends, err := cluster.ListOffsets(ctx, r.topicPartitions(), kafka.Latest, kafka.ReadUncommitted)
		if err != nil {
			return err
		}
		for _, p := range r.partitions {
			for now := p.progress(); now.lacks(ends[topicPartition(now.cursor)]) &&
				!now.problem.lasts(); now = p.progress() {
				if err := sleep.For(ctx, endPoll); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
