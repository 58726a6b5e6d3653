package deliver

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/sidecar/internal/topics/tombstones"
)

// A keyed destination halts at a gap if it has been behind for longer than its compacted topic keeps
// tombstones. The timestamps of the records cannot prove that, because results may carry old event
// times. So the history of each partition has the time at which the destination was last at the end.
// If that time is unknown or too recent, loss.go still warns by the timestamps.

// caughtUpSteps is how often a stored time advances within delete.retention.ms. minCaughtUpStep
// limits the rate of those writes.
const caughtUpSteps, minCaughtUpStep = 10, time.Second

// expiredError halts a partition at a gap.
type expiredError struct {
	gap consumer.Gap
	// flag is the option that accepts the loss.
	flag string
}

func (e *expiredError) Error() string {
	return fmt.Sprintf("compaction has removed records from offset %d on, and the destination has been behind since "+
		"%s, which is longer than %s, so deleted rows may remain; restart with %s, and then delete them: "+
		"in a database with weir rebuild FILE --tables-only, and elsewhere by filling the destination again",
		e.gap.Offset, e.gap.Since.Format(time.RFC3339), tombstones.RetentionKey, e.flag)
}

// checkGap implements consumer.Options.Compacted.
func (p *partition) checkGap(gap consumer.Gap) error {
	if t := p.reader.table; t != nil && !gap.MayBeUnused {
		t.hasGap.Store(true)
	}
	retention := p.reader.retention.Load()
	if retention == nil || gap.Since.IsZero() || time.Since(gap.Since) <= *retention {
		p.noteCompacted(gap.Offset)
		return nil
	}
	if !p.mayLose(gap.Offset) {
		return &expiredError{gap, p.granted().next}
	}
	p.reportLoss(missedDeletes(gap.Offset), true)
	return nil
}

// noteCaughtUp brings the time in the history up to date. It rounds the time up, so that it seldom
// changes, and never halts a destination too early.
func (p *partition) noteCaughtUp() {
	retention := p.reader.retention.Load()
	if retention == nil {
		return
	}
	since := p.markAt(p.progress().cursor.Offset).Since

	l := &p.losses
	l.mu.Lock()
	defer l.mu.Unlock()
	if since.After(l.history.CaughtUp) {
		l.history.CaughtUp = since.Add(max(*retention/caughtUpSteps, minCaughtUpStep))
	}
}

// marksOf returns the marks from which the consumer of some partitions continues.
func marksOf(active []*partition) (marks readmark.List) {
	for _, p := range active {
		sink := p.reader.sink
		marks = append(marks, readmark.Mark{
			Source: sink.Name, Topic: sink.Topic, Partition: p.number, Since: p.losses.historyAt(0).CaughtUp,
		})
	}
	return marks
}
