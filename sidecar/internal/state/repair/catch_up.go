package repair

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A customer is inserted at offset 3, and updated at offset 900. Compaction removes the insert. A replay
// that ends at offset 500 then lacks the customer, and its corrections would delete the row and lower
// the totals, although the customer has never been deleted.
//
// A rebuild notices that if it compares the table with the job's (compare.go). Any other repair catches
// up first: the job reads on from the cut, and its correctors keep storing the results. Appended records
// and dead letters are written as usual.
//
// The job catches up in rounds, each of which reads to the present ends of the tables. A round finds the
// later record of each key that was missing at its start, unless compaction has removed that record
// too. So the job has caught up after a round without a gap.

const (
	// gapSearch limits a search for gaps. Offsets that it has not reached count as having one.
	gapSearch = 5 * time.Second
	// settlePatience limits the wait for the results of a round's input. Some jobs never have a settled
	// checkpoint, because calls or records are always in flight.
	settlePatience = time.Minute
)

// compactedTables returns the tables that the repair r reads from topics which may be compacted.
func (j *Job) compactedTables(ctx context.Context, r *checkpoint.Repair) (tables []topology.Source) {
	unused := topology.Division{Topics: r.Kept}.Unused(j.Settings.Graph.Blueprint())
	for _, s := range j.Sources {
		if !s.Table || s.Topic == "" || unused[subscription.SourceOf(s.Name)] {
			continue
		}
		policy, _ := j.cleanupPolicy(ctx, s.Topic) // an unknown policy may be compact
		if policy == "" || strings.Contains(policy, "compact") {
			tables = append(tables, s)
		}
	}
	return tables
}

// mustCatchUp reports whether the replay r, which has just ended, may lack rows whose records lie
// beyond its cut. If Kafka does not tell, it may.
func (j *Job) mustCatchUp(ctx context.Context, r *checkpoint.Repair) bool {
	if r.Cut == nil || len(r.Corrected()) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, gapSearch)
	defer cancel()

	tables := j.compactedTables(ctx, r)
	if len(tables) > 0 {
		tables = j.withoutCompared(ctx, r, tables)
	}
	return slices.ContainsFunc(tables, func(s topology.Source) bool {
		ends, err := j.endsOf(ctx, &s)
		return err != nil || !hasReached(r.Cut, ends) && j.mayHaveGap(ctx, &s, r.Starts, r.Cut)
	})
}

// withoutCompared leaves out the tables that the rebuild r has compared with the job's, or has taken
// from the job's state. In doubt, it leaves out none.
func (j *Job) withoutCompared(ctx context.Context, r *checkpoint.Repair, tables []topology.Source) []topology.Source {
	if r.Rebuilding == nil {
		return tables
	}
	orders, err := ReadOrders(ctx, j.Catalog, "")
	if err != nil || !orders.Request.Caused(r) || slices.Contains(orders.accepted(), LostHistory) {
		return tables
	}
	former, err := j.Catalog.Read(ctx, r.Rebuilding.Former.Name, r.Rebuilding.Former.Digest)
	if err != nil || former.Lost != nil || !former.Written.HasHistory() {
		return tables
	}
	return slices.DeleteFunc(slices.Clone(tables), func(s topology.Source) bool {
		return stored.TableStep(stored.Checkpoint{Manifest: former}, subscription.SourceOf(s.Name)) != nil
	})
}

// hasReached reports whether positions are at or beyond all of ends.
func hasReached(positions, ends []record.Position) bool {
	type partition struct {
		source string
		number int32
	}
	reached := map[partition]int64{}
	for _, p := range positions {
		reached[partition{p.Source, p.Partition}] = p.Offset
	}
	return !slices.ContainsFunc(ends, func(p record.Position) bool {
		return reached[partition{p.Source, p.Partition}] < p.Offset
	})
}

// mayHaveGap reports whether compaction may have removed records of a source between two lists of
// positions.
func (j *Job) mayHaveGap(ctx context.Context, s *topology.Source, from, to []record.Position) bool {
	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return true
	}
	defer client.Close()
	t, err := client.Describe(ctx, s.Topic)
	if err != nil {
		return true
	}

	starts, ends := positionsOf(s, from), positionsOf(s, to)
	spans := make([]scan.Span, len(t.Spans))
	for p := range int32(len(spans)) {
		if end := min(ends[p].Offset, t.Spans[p].To); starts[p].Offset < end {
			spans[p] = scan.Span{From: starts[p].Offset, To: end}
		}
	}
	found, err := client.FindsCompaction(ctx, t, spans)
	return found || err != nil
}

// Backlog finds out when the job has caught up. One goroutine uses it.
type Backlog struct {
	job     *Job
	tracker *Tracker
	// from and to are the positions between which the current round reads. to is nil between rounds.
	from, to []record.Position
	// tables are the sources that the round reads.
	tables []topology.Source
	// read is when a checkpoint had first reached to, or zero. requested is the time of the last request
	// for a checkpoint.
	read, requested time.Time
}

// WatchBacklog returns the Backlog of an attempt that starts at some positions. j needs only Settings,
// Kafka and Sources.
func (t *Tracker) WatchBacklog(j *Job, starts []record.Position) *Backlog {
	return &Backlog{job: j, tracker: t, from: starts}
}

// Check advances the rounds. It reports whether the job needs a checkpoint to go on. Call it only while
// the repair catches up.
func (b *Backlog) Check(ctx context.Context) (needsCheckpoint bool) {
	ctx, cancel := context.WithTimeout(ctx, gapSearch)
	defer cancel()
	last := b.tracker.committed()
	switch {
	case b.tracker.hasCaughtUp():
		return true
	case b.to == nil:
		b.beginRound(ctx, last.repair)
		return b.to != nil
	case !hasReached(last.read, b.to):
		return b.isCheckpointDue()
	}

	if b.read.IsZero() {
		b.read = time.Now()
	}
	lacksResults := func(c checkpoint.Correction) bool {
		return !hasReached(last.written.SettledFor(c.Topic).Positions, b.to)
	}
	if !slices.ContainsFunc(last.repair.Corrected(), lacksResults) || time.Since(b.read) > settlePatience {
		b.endRound(ctx)
	}
	return true
}

// isCheckpointDue is true once in each checkpoint interval. A job that only passes transaction markers
// may take no checkpoint by itself.
func (b *Backlog) isCheckpointDue() bool {
	if time.Since(b.requested) < b.job.Settings.Checkpoint.Interval {
		return false
	}
	b.requested = time.Now()
	return true
}

// beginRound sets b.to, unless Kafka fails. The next Check then tries again.
func (b *Backlog) beginRound(ctx context.Context, r *checkpoint.Repair) {
	b.tables = b.job.compactedTables(ctx, r)
	to := []record.Position{}
	for _, s := range b.tables {
		ends, err := b.job.endsOf(ctx, &s)
		if err != nil {
			return
		}
		to = append(to, ends...)
	}
	b.to, b.read, b.requested = to, time.Time{}, time.Now()
}

func (b *Backlog) endRound(ctx context.Context) {
	hasGap := func(s topology.Source) bool { return b.job.mayHaveGap(ctx, &s, b.from, b.to) }
	if !slices.ContainsFunc(b.tables, hasGap) {
		b.tracker.setCaughtUp()
	}
	b.from, b.to = b.to, nil
}

func (t *Tracker) setCaughtUp() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.caughtUp = true
}

func (t *Tracker) hasCaughtUp() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.caughtUp
}
