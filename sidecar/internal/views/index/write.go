package index

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

// This file writes to the index in batches, and makes the writer wait when Pebble's compactions
// fall behind. The first load has a cheaper path than later changes; see apply.go for those.

const (
	batchBytes = 64 << 10
	// The writer waits while Pebble's level 0 has more sublevels than these limits, which apply
	// during a load and after it. Many sublevels make loading cheap and reads slow.
	loadingSublevels, servingSublevels = 96, 20
	stallPoll                          = 5 * time.Millisecond
)

// Load stores row under key, or deletes the key if row is nil. It does not read the former row, and
// so updates neither the secondary indexes nor the row count. FinishLoad does both, and must follow
// the last call of Load.
func (x *Index) Load(ctx context.Context, key, row []byte) error {
	x.put(key, row)
	return x.commitIfFull(ctx, loadingSublevels)
}

// FinishLoad counts the rows and builds the secondary indexes, in one pass.
func (x *Index) FinishLoad(ctx context.Context) error {
	if err := x.commit(ctx, loadingSublevels); err != nil {
		return err
	}
	rows := query.Prefixed(x.opts.Schema.Key.Prefix)
	err := x.each(x.db, rows, false, func(key, row []byte) (bool, error) {
		x.rows++
		x.moveEntries(key, nil, row)
		return true, cmp.Or(ctx.Err(), x.commitIfFull(ctx, loadingSublevels))
	})
	if err != nil {
		return err
	}
	if err := x.commit(ctx, loadingSublevels); err != nil {
		return err
	}
	return x.await(ctx, servingSublevels)
}

// moveEntries updates the secondary indexes. Either row may be nil.
func (x *Index) moveEntries(key, old, row []byte) {
	for _, order := range x.opts.Schema.Indexes {
		x.oldEntry = appendEntry(x.oldEntry[:0], order, key, old)
		x.entry = appendEntry(x.entry[:0], order, key, row)
		if bytes.Equal(x.oldEntry, x.entry) {
			continue
		}
		if old != nil {
			x.put(x.oldEntry, nil)
		}
		if row != nil {
			x.put(x.entry, binary.AppendUvarint(nil, uint64(len(x.entry)-len(key))))
		}
	}
}

// appendEntry appends the key of a row's entry in a secondary index, or nothing for a nil row.
func appendEntry(dst []byte, order *query.Order, key, row []byte) []byte {
	if row == nil {
		return dst
	}
	return append(order.Append(dst, row), key...)
}

// put deletes the key if value is nil. The next commit returns any error.
func (x *Index) put(key, value []byte) {
	if value == nil {
		x.deleted++
		x.health.fail(x.batch.Delete(key, nil))
	} else {
		x.health.fail(x.batch.Set(key, value, nil))
	}
}

func (x *Index) commitIfFull(ctx context.Context, sublevels int32) error {
	x.Pace()
	if x.batch.Len() < batchBytes {
		return nil
	}
	return x.commit(ctx, sublevels)
}

// commit writes the batch. Whenever the batches since the last wait add up to an eighth of a
// memtable's size, it also waits until Pebble has caught up, and level 0 has at most the given
// number of sublevels.
func (x *Index) commit(ctx context.Context, sublevels int32) error {
	x.unpaced += int64(x.batch.Len())
	if err := x.health.check(x.batch.Commit(pebble.NoSync)); err != nil {
		return err
	}
	_ = x.batch.Close() // it is not used again
	x.batch = x.db.NewBatch()
	if x.unpaced < x.opts.Memory.memtable/8 {
		return nil
	}
	return x.await(ctx, sublevels)
}

// await waits until flushes and compactions have caught up, or the index has failed. During a load,
// compactions begin only near the limit of sublevels.
func (x *Index) await(ctx context.Context, sublevels int32) error {
	x.unpaced = 0
	for x.Err() == nil {
		m := x.db.Metrics()
		// Compactions stay paused until level 0 is within servingSublevels of the limit. After the
		// load the limit is servingSublevels itself, so they are never paused.
		x.compactions.paused.Store(m.Levels[0].Sublevels < sublevels-servingSublevels)
		x.compactions.grant()
		// A running flush makes the writer wait only if the index has all the memtables it may
		// have.
		flushed := m.Flush.NumInProgress == 0 || m.MemTable.Count < memtables
		if flushed && m.Levels[0].Sublevels <= sublevels {
			return ctx.Err()
		}
		if err := sleep.For(ctx, stallPoll); err != nil {
			return err
		}
	}
	return x.Err()
}
