package index

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

const (
	// minDead is the number of dead entries that are never worth a purge.
	minDead = 1000
	// A list asks for a purge if it has also passed more than deadPerLive entries for each live one.
	deadPerLive = 8
	// After a purge, the next one waits purgeRest times as long as it took.
	purgeRest = 9
)

// purger compacts ranges with many dead entries, which are tombstones and former values. A list must
// step over them, and Pebble compacts only when enough bytes have been written.
type purger struct {
	requests chan query.Range
	stop     context.CancelFunc
	running  sync.WaitGroup
}

func (x *Index) startPurger() {
	var ctx context.Context
	ctx, x.purger.stop = context.WithCancel(context.Background())
	x.purger.requests = make(chan query.Range, 1)
	x.purger.running.Go(func() {
		for ctx.Err() == nil {
			select {
			case r := <-x.purger.requests:
				began := time.Now()
				x.health.fail(x.db.Compact(ctx, r.From, r.To, false))
				_ = sleep.For(ctx, purgeRest*time.Since(began)) // the loop sees the end of ctx
			case <-ctx.Done():
			}
		}
	})
}

// request reports whether the purger has accepted r. It refuses while another range waits.
func (p *purger) request(r query.Range) bool {
	select {
	case p.requests <- r:
		return true
	default:
		return false
	}
}

// noteScan requests a purge of the part of r that an iterator has passed, if that was mostly dead.
func (p *purger) noteScan(it *pebble.Iterator, r query.Range, descending bool) {
	stats := it.Stats()
	steps := func(kind pebble.IteratorStatsKind) int {
		return stats.ForwardStepCount[kind] + stats.ReverseStepCount[kind]
	}
	if steps(pebble.InternalIterCall) < minDead+deadPerLive*steps(pebble.InterfaceCall) {
		return
	}
	switch {
	case !it.Valid():
	case descending:
		r.From = it.Key()
	default:
		r.To = it.Key()
	}
	p.request(query.Range{From: slices.Clone(r.From), To: slices.Concat(r.To, []byte{0})})
}

// PurgeIfDue begins to remove the tombstones if they outnumber the live entries. The writer calls it
// after releasing its former snapshot, which would keep them.
func (x *Index) PurgeIfDue() {
	live := x.rows * int64(1+len(x.opts.Schema.Indexes))
	if x.deleted > minDead+live && x.purger.request(query.Range{From: []byte{0}, To: []byte{0xff}}) {
		x.deleted = 0
	}
}
