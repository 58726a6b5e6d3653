package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can replace a step that sorts by one that lets no record wait. The records in the stored
// queue must not be lost then. The restore extracts them without the timers, and the new step takes
// them from its state through Leftovers.

// Extractor returns a Regrouper that builds a new QueueTable from a stored one. It keeps the
// records, rewritten by f, and drops the timers. groups is the new number of key groups.
func (f Rewrite) Extractor(groups int) verb.Regrouper {
	return queue.NewExtractor(queueTable, groups, func(it queue.Item) ([]byte, error) {
		if _, order := it.Parts(); !isRecord(order) {
			return nil, nil
		}
		return f.item(it)
	})
}

// Leftovers are the records that Rewrite.Extractor has given to an operator which lets none wait.
type Leftovers struct {
	queue   *queue.Queue
	sources []string
}

// OpenLeftovers opens QueueTable.
func OpenLeftovers(ctx *verb.Context) (*Leftovers, error) {
	q, err := queue.Open(ctx, queueTable)
	return &Leftovers{q, ctx.Sources}, err
}

// Remain reports whether there is a record to take. A queue that is not ready still has to absorb
// the records that were moved between key groups, so it counts as having some.
func (l *Leftovers) Remain() bool { return !l.queue.Ready() || l.queue.Next() != record.EndOfTime }

// Take moves the next records from the state to b, at most limit. Those of a key come in their order.
//
// The caller must take all records before it lets a barrier pass, because Take flushes the queue to
// the state only after the last one.
func (l *Leftovers) Take(b *record.Batch, limit int) error {
	for !l.queue.Ready() {
		if err := l.queue.Absorb(); err != nil {
			return err
		}
	}

	for ; limit > 0 && l.Remain(); limit-- {
		it, err := l.queue.Pop()
		if err != nil {
			return err
		}
		r, err := queuedRecord(it, l.sources)
		if err != nil {
			return err
		}
		b.Records = append(b.Records, r)
	}

	l.queue.Recycle(b) // the records point into the queue's memory, which b now keeps until it is reset
	if l.Remain() {
		return nil
	}
	return l.queue.Flush()
}
