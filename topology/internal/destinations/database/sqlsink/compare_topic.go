package sqlsink

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// This file has the second and the third step of a comparison; see compare.go.

// maxExpectedRows limits the rows that one request converts to their stored form.
const maxExpectedRows = 2000

// placeBytes is the size of the partition and the offset at the end of a record's sort key.
const placeBytes = partitionBytes + 8

const partitionBytes = 4

// readTopic adds the expected row of each Kafka key to c.rows.
func (c *tableComparison) readTopic(ctx context.Context) error {
	records := spill.NewSorter(c.options.Dir)
	var count int64
	var read []int64
	// Compaction removes a record only once a later one of its key is committed. The second pass
	// finds that later record, if it has come during the first.
	for range 2 {
		spans, err := c.log.Spans(ctx)
		if err != nil {
			return err
		}
		read = append(read, make([]int64, max(len(spans)-len(read), 0))...)

		for partition := range int32(len(spans)) {
			var failed error
			span := spans[partition]
			err := c.log.Read(ctx, partition, max(read[partition], span.From), span.To, func(r *record.Record) {
				count++
				c.tell("read %d records of its topic", count)
				if failed == nil {
					failed = records.Add(c.sortable(partition, r))
				}
			})
			if err := errors.Join(err, failed); err != nil {
				return err
			}
			read[partition] = span.To
			// Retention may have deleted records since the start.
			if int(partition) < len(c.due) {
				c.due[partition].From = span.From
			}
		}
	}
	return c.expectLast(ctx, records)
}

// The first byte in the value of a sorted record.
const (
	valueRecord byte = iota
	tombstoneRecord
	provisionalRecord
	// laterRecord is a record that the snapshot lacks.
	laterRecord
)

// sortable returns an item that sorts by Kafka key, and then as place.follows does.
func (c *tableComparison) sortable(partition int32, r *record.Record) spill.Item {
	key := sized.Append(make([]byte, 0, len(r.Key)+2*placeBytes), r.Key)
	key = append(key, flagIf(r.Key == nil, 1))
	key = binary.BigEndian.AppendUint32(key, uint32(partition)) //nolint:gosec // not negative
	key = binary.BigEndian.AppendUint64(key, uint64(r.Offset))  //nolint:gosec // not negative

	switch at := (place{partition, r.Offset}); {
	// The guard may hold such a delete back for ever, so its row is a difference.
	case c.snapshot.parked[at] && deletion.IsOfRepair(r, c.options.Topic.Topic):
		return spill.Item{Key: key, Value: []byte{tombstoneRecord}}
	case !c.snapshot.has(at):
		return spill.Item{Key: key, Value: []byte{laterRecord}}
	case deletion.IsProvisional(r, c.options.Topic.Topic):
		return spill.Item{Key: key, Value: []byte{provisionalRecord}}
	case r.Value == nil:
		return spill.Item{Key: key, Value: []byte{tombstoneRecord}}
	}
	return spill.Item{Key: key, Value: slices.Concat([]byte{valueRecord}, r.Value)}
}

// expectLast adds a row to c.rows for the last record of each key among the sorted records.
func (c *tableComparison) expectLast(ctx context.Context, records *spill.Sorter) error {
	e := newExpecter(c)
	var sortKey, firstPartition []byte
	var last comparedRow
	var hasLater, hasMoved bool
	endKey := func() error {
		if sortKey == nil {
			return nil
		}
		last.flags |= expectedRow | flagIf(hasLater, changingRow) | flagIf(hasMoved, movedRow)
		return e.add(ctx, last)
	}

	err := records.Drain(func(item spill.Item) error {
		key := item.Key[:len(item.Key)-placeBytes]
		partition := item.Key[len(key):][:partitionBytes]
		if !bytes.Equal(key, sortKey) {
			if err := endKey(); err != nil {
				return err
			}
			kafkaKey, isNull, _ := sized.Cut(key) // sortable has written it
			if isNull[0] == 1 {
				kafkaKey = nil
			}
			sortKey, last, hasLater = key, comparedRow{flags: deletedRow, key: kafkaKey}, false
			firstPartition = partition
		}
		// Records without a key are in any partition, and write no row.
		hasMoved = last.key != nil && !bytes.Equal(partition, firstPartition)
		c.hasMovedKeys = c.hasMovedKeys || hasMoved

		switch item.Value[0] {
		case valueRecord:
			last.flags, last.value = 0, item.Value[1:]
		case tombstoneRecord:
			last.flags, last.value = deletedRow, nil
		case provisionalRecord:
			last.flags, last.value = deletedRow|changingRow, nil
		default:
			hasLater = true
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := endKey(); err != nil {
		return err
	}
	return e.flush(ctx)
}

// expecter converts the last records of keys to the rows that the table should have, in batches.
type expecter struct {
	*tableComparison
	// lenient is the table with a target that drops the fields without a column. An old record may
	// have a field whose column was dropped since.
	lenient *table
	batch   batch
	// waiting has an element for each of changes.
	waiting []comparedRow
	changes []change
	// recordBytes is the size of the records in waiting.
	recordBytes int
	count       int64
}

func newExpecter(c *tableComparison) *expecter {
	return &expecter{tableComparison: c, lenient: c.table.droppingOtherFields()}
}

// add converts a record to cells as a writer does. Of a record that does not fit, it keeps the key.
func (e *expecter) add(ctx context.Context, row comparedRow) error {
	e.count++
	e.tell("converted %d rows of its topic", e.count)

	b := &e.batch
	at := change{row: len(b.cells)}
	err := b.add(e.lenient, &record.Record{Key: row.key, Value: row.value})
	if err != nil && !row.is(deletedRow) {
		row.flags |= misfitRow
		at.row = len(b.cells)
		err = b.add(e.lenient, &record.Record{Key: row.key})
	}
	if err == nil {
		e.waiting, e.changes = append(e.waiting, row), append(e.changes, at)
		e.recordBytes += len(row.key) + len(row.value)
	} else if err := e.addKeyless(row); err != nil {
		return err
	}

	if len(e.changes) < maxExpectedRows && !b.isFull() && e.recordBytes < maxBatchBytes {
		return nil
	}
	return e.flush(ctx)
}

// addKeyless adds a row whose Kafka key does not fit the key columns, and so matches no actual row.
func (e *expecter) addKeyless(row comparedRow) error {
	row.flags |= misfitRow
	row.values = nil
	return e.addRow(row)
}

func (e *expecter) flush(ctx context.Context) error {
	err := e.convert(ctx, e.waiting, e.changes)
	e.batch.reset()
	e.waiting, e.changes, e.recordBytes = e.waiting[:0], e.changes[:0], 0
	return err
}

// convert adds rows to the comparison in their stored form. If the database refuses a value, it
// halves them until the bad row is alone, and then tries only the key of that row.
func (e *expecter) convert(ctx context.Context, rows []comparedRow, changes []change) error {
	if len(rows) == 0 {
		return nil
	}
	var stored []values
	var refusal error
	err := e.sink.use(ctx, ctx, func(ctx context.Context, c *conn) (err error) {
		stored, err = c.asStored(ctx, e.table, e.columns, &e.batch, changes)
		if errors.Is(err, errUnstorable) { // the connection stays usable
			refusal, err = err, nil
		}
		return err
	})

	switch half := len(rows) / 2; {
	case err != nil:
		return err
	case refusal == nil:
		return e.addStored(rows, changes, stored)
	case half > 0:
		if err := e.convert(ctx, rows[:half], changes[:half]); err != nil {
			return err
		}
		return e.convert(ctx, rows[half:], changes[half:])
	case rows[0].is(misfitRow | deletedRow): // the row has only its key
		return e.addKeyless(rows[0])
	}

	rows[0].flags |= misfitRow
	for _, i := range e.columns[len(e.table.key):] {
		e.batch.cells[changes[0].row+i] = cell{}
	}
	return e.convert(ctx, rows, changes)
}

// addStored adds rows with their stored values. It notes the columns for which a record has no field.
func (e *expecter) addStored(rows []comparedRow, changes []change, stored []values) error {
	for n, row := range rows {
		row.values, row.unwritten = stored[n], make([]bool, len(e.columns))
		for k, i := range e.columns {
			row.unwritten[k] = e.batch.cells[changes[n].row+i].state == absent
		}
		if err := e.addRow(row); err != nil {
			return err
		}
	}
	return nil
}
