package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// weir rebuild repairs the differences that a comparison finds, while the writers go on. It applies
// the last record of each such key again, with a writer's statements. So it changes only columns
// that the job writes, and deletes only rows for which the topic has a tombstone.
// Those deletes are guarded like all deletes of a repair; see cascade.go.
//
// The repair must not overwrite a newer row. Like a redrive, each of its transactions therefore
// locks the cursors, which stops the writers. It then reads the records that they have taken since
// the snapshot, and leaves the keys of those records alone. It stores nothing else, so it can be
// interrupted and repeated at any time.

const (
	// maxRepairedRows limits the rows of one transaction.
	maxRepairedRows = 1000
	// maxRetriedBytes limits the refused records that are kept for another try.
	maxRetriedBytes = 16 << 20
	// maxNewerRows limits the keys that may change during a repair, and those that it remembers to
	// read them back. Each takes about 20 bytes.
	maxNewerRows = 2 << 20
)

var (
	errSetBack   = errors.New("the table's offsets were set back during the repair; run the command again")
	errManyNewer = errors.New("too many rows have changed during the repair; run the command again for the rest")
)

// tableRepair writes the rows that a comparison has found to differ.
type tableRepair struct {
	*tableComparison
	counts *verification.Repair
	// page has the records for the next transaction, and refused those to try again at the end.
	page, refused           []record.Record
	pageBytes, refusedBytes int
	// newer has the hashes of the rows with a record between the snapshot and the offsets in read.
	newer map[uint64]struct{}
	// applied has the hashes of the rows that the repair has written or deleted.
	applied map[uint64]struct{}
	read    map[int32]int64
	seed    maphash.Seed
	scratch batch
}

func newTableRepair(c *tableComparison) *tableRepair {
	c.result.Repair = new(verification.Repair)
	r := &tableRepair{
		tableComparison: c, counts: c.result.Repair,
		newer: map[uint64]struct{}{}, applied: map[uint64]struct{}{}, read: map[int32]int64{}, seed: maphash.MakeSeed(),
	}
	for partition := range int32(len(c.snapshot.cursors)) {
		r.read[partition] = c.snapshot.cursors[partition].taken
	}
	return r
}

// add schedules the write of a record, which is a tombstone if value is nil.
func (r *tableRepair) add(ctx context.Context, key, value []byte) error {
	r.page = append(r.page, record.Record{Key: slices.Clone(key), Value: slices.Clone(value)})
	r.pageBytes += len(key) + len(value)
	if len(r.page) < min(maxRepairedRows, r.table.target.Batch) && r.pageBytes < maxBatchBytes {
		return nil
	}
	return r.flush(ctx)
}

func (r *tableRepair) flush(ctx context.Context) error {
	page := r.page
	r.page, r.pageBytes = nil, 0
	return r.writePage(ctx, page)
}

// writePage applies the tombstones together, so that their guard has to check only once.
func (r *tableRepair) writePage(ctx context.Context, page []record.Record) error {
	var tombstones, rows []record.Record
	for _, next := range page {
		if next.Value == nil {
			tombstones = append(tombstones, deletion.OfRepair(record.Record{Key: next.Key}, r.table.topic))
		} else {
			rows = append(rows, next)
		}
	}
	if err := r.write(ctx, tombstones); err != nil {
		return err
	}
	return r.write(ctx, rows)
}

// finish writes the last page. One row can block another through a constraint, so it then tries the
// refused ones again, for as long as any of them succeeds.
func (r *tableRepair) finish(ctx context.Context) error {
	if err := r.flush(ctx); err != nil {
		return err
	}
	for len(r.refused) > 0 {
		retried := r.refused
		r.refused, r.refusedBytes = nil, 0
		r.counts.Refused -= int64(len(retried))
		if r.counts.Refused == 0 {
			r.counts.FirstRefusal = ""
		}
		for page := range slices.Chunk(retried, maxRepairedRows) {
			if err := r.writePage(ctx, page); err != nil {
				return err
			}
		}
		if len(r.refused) == len(retried) {
			break
		}
	}
	return nil
}

// write applies records in one transaction. If the table refuses them, it halves them until each
// bad one is alone.
func (r *tableRepair) write(ctx context.Context, records []record.Record) error {
	if len(records) == 0 {
		return nil
	}
	r.tell("repaired %d rows", r.counts.Written+r.counts.Deleted)
	// Little should be left to read while the writers are locked out.
	if err := r.catchUp(ctx); err != nil {
		return err
	}

	var refusal error
	err := r.sink.use(ctx, ctx, func(ctx context.Context, c *conn) error {
		err := r.commit(ctx, c, records)
		if errors.As(err, new(misfitError)) || r.sink.dialect.isRefusal(err) || errors.Is(err, errNoPartition) {
			refusal, err = err, nil
		}
		return err
	})
	switch half := len(records) / 2; {
	case err != nil || refusal == nil:
		return err
	case half > 0:
		if err := r.write(ctx, records[:half]); err != nil {
			return err
		}
		return r.write(ctx, records[half:])
	}

	r.counts.Refused++
	r.counts.FirstRefusal = cmp.Or(r.counts.FirstRefusal, "key "+shorten(string(records[0].Key))+": "+refusal.Error())
	if !errors.As(refusal, new(misfitError)) && r.refusedBytes < maxRetriedBytes {
		r.refused = append(r.refused, records[0])
		r.refusedBytes += rejectionBytes + len(records[0].Key) + len(records[0].Value)
	}
	return nil
}

// misfitError is the reason why a record cannot be converted to a row.
type misfitError struct{ error }

// commit runs the transaction for records, and counts them if it succeeds.
func (r *tableRepair) commit(ctx context.Context, c *conn, records []record.Record) error {
	var written, deleted int64
	c.batch.reset()
	err := c.transact(ctx, r.table, redriving, func() error {
		if err := r.lockAndCatchUp(ctx, c); err != nil {
			return err
		}
		for i := range records {
			if _, isNewer := r.newer[r.hashOf(records[i].Key)]; isNewer {
				continue
			}
			if err := c.batch.add(r.table, &records[i]); err != nil {
				return misfitError{err}
			}
			c.batch.taken++
			if records[i].Value == nil {
				deleted++
			} else {
				written++
			}
		}
		return c.writeRows(ctx, r.table)
	})
	if err != nil {
		return c.blame(ctx, r.table, err)
	}

	for i := range records {
		r.noteApplied(records[i].Key)
	}
	r.counts.Written += written
	r.counts.Deleted += deleted
	return nil
}

// catchUp notes the keys up to the writers' present cursors. It holds no lock while it reads.
func (r *tableRepair) catchUp(ctx context.Context) error {
	var now progress
	err := r.sink.use(ctx, ctx, func(ctx context.Context, c *conn) (err error) {
		now, err = r.lockProgress(ctx, c)
		return err
	})
	if err != nil {
		return err
	}
	return r.noteNewer(ctx, now)
}

// lockAndCatchUp stops the writers until the transaction ends, and notes all keys that they have taken.
func (r *tableRepair) lockAndCatchUp(ctx context.Context, c *conn) error {
	now, err := r.lockProgress(ctx, c)
	if err != nil {
		return err
	}
	return r.noteNewer(ctx, now)
}

func (r *tableRepair) lockProgress(ctx context.Context, c *conn) (progress, error) {
	return offsets{conn: c, of: r.table.name, topic: r.snapshot.topic}.lockProgress(ctx, r.options.Topic.TopicID)
}

// noteNewer reads the topic on to the cursors in now.
func (r *tableRepair) noteNewer(ctx context.Context, now progress) error {
	for partition, read := range r.read {
		if now.next[partition] < read {
			return errSetBack
		}
	}
	for partition, next := range now.next {
		if next == r.read[partition] {
			continue
		}
		err := r.log.Read(ctx, partition, r.read[partition], next, func(newer *record.Record) {
			if len(r.newer) < maxNewerRows {
				r.newer[r.hashOf(newer.Key)] = struct{}{}
			}
		})
		if err != nil {
			return err
		}
		r.read[partition] = next
	}
	if len(r.newer) >= maxNewerRows {
		return errManyNewer
	}
	return nil
}

// hashOf identifies the row of a Kafka key. If two rows have the same hash, one of them may be left
// for the next repair.
func (r *tableRepair) hashOf(key []byte) uint64 {
	row, _ := r.scratch.rowOf(r.table, key)
	if slices.ContainsFunc(r.table.key, func(i int) bool { return r.table.columns[i].mergesTexts }) {
		row = strings.ToLower(row)
	}
	return maphash.String(r.seed, row)
}
