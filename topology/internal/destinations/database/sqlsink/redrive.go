package sqlsink

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// A sink can put the records that the database refuses into a table of rejects. Once the cause is
// fixed, weir dlq redrive writes them again, while the job keeps running.
//
// A redrive must not overwrite a newer value. A record is superseded if the sink has taken a later
// one of its key, and unverified if the topic cannot rule that out. Neither kind is written, except
// an unverified one with the option Overwrite. For a sink that leaves existing rows alone, a record
// is superseded if its row exists.

// These errors roll back the transaction of a rejected record, and let the redrive continue.
var (
	errSuperseded = errors.New("the record is superseded")
	errUnverified = errors.New("the record may be older than its row")
	errRefused    = errors.New("refused again")
	errDryRun     = errors.New("this is a dry run")
)

// redrive is one call of Sink.Redrive.
type redrive struct {
	sink    *Sink
	options sqltable.RedriveOptions
	topicID record.TopicID
	table   *table
	store   rejectStore
	// history reads the topic to find the last record of each key in the current page of rejects.
	history *history
	report  sqltable.RedriveReport
}

// progress is how far the writers of a table have got.
type progress struct {
	// next has, for each partition of the topic, the offset of the first record that no writer has
	// taken.
	next map[int32]int64
	// shared is true if another topic writes the table too.
	shared bool
}

var _ sqltable.Redriver = (*Sink)(nil)

// Redrive moves the rejected records of a topic to the sink's table, each in one transaction. That
// transaction locks the table's offsets, so no writer can apply a newer record between the check for
// one and the commit. Even with an error, the report counts the records handled so far.
func (s *Sink) Redrive(
	ctx context.Context, topic record.Position, log sqltable.Log, o sqltable.RedriveOptions,
) (sqltable.RedriveReport, error) {
	d := &redrive{sink: s, options: o, topicID: topic.TopicID}
	err := s.use(ctx, ctx, func(ctx context.Context, c *conn) error { return d.open(ctx, c, topic) })
	if err != nil {
		return d.report, fmt.Errorf("table %s: %w", s.target.Table, err)
	}

	for after := (place{partition: -1}); ; {
		page, err := d.nextPage(ctx, log, after)
		if err != nil || len(page) == 0 {
			return d.report, err
		}

		for _, r := range page {
			err := s.use(ctx, ctx, func(ctx context.Context, c *conn) error { return d.try(ctx, c, r) })
			if err != nil {
				return d.report, fmt.Errorf("record %s: %w", d.name(r.place), err)
			}
			after = r.place
		}
	}
}

func (d *redrive) name(p place) string {
	return fmt.Sprintf("%s/%d/%d", d.store.topic, p.partition, p.offset)
}

// open reads and checks the description of the table, and finds the name under which the topic's
// offsets and rejects are stored. Unlike a writer, it creates no table or column.
func (d *redrive) open(ctx context.Context, c *conn, topic record.Position) (err error) {
	if d.table, err = readTable(ctx, c, d.sink.target); err != nil {
		return err
	}
	if err := d.table.check(); err != nil {
		return err
	}
	d.table.topic = topic.Topic

	stored, err := offsets{conn: c, of: d.table.name}.knownTopic(ctx, topic)
	if err == nil && stored == "" {
		return fmt.Errorf("there are no offsets of topic %s with ID %s; run the job first", topic.Topic, topic.TopicID)
	}
	if err != nil {
		return err
	}
	d.store = rejectStore{table: d.table, topic: stored}
	return offsets{conn: c, of: d.table.name, topic: stored}.checkNotKept(ctx, d.table)
}

// nextPage returns the rejects that follow the place after. It also reads the topic for later
// records of their keys. checkNewest must read the rest while it holds the lock on the offsets,
// which blocks the sink's writers, so little should be left by then.
func (d *redrive) nextPage(ctx context.Context, log sqltable.Log, after place) (page []reject, err error) {
	err = d.sink.use(ctx, ctx, func(ctx context.Context, c *conn) (err error) {
		page, err = d.store.page(ctx, c, after)
		return err
	})
	if err != nil || len(page) == 0 {
		return nil, err
	}

	d.history = newHistory(log, d.table, page)
	if err := d.catchUp(ctx); err != nil {
		return nil, err
	}
	return page, d.catchUp(ctx) // with the records that were written during the first pass
}

// catchUp reads the history up to the writers' present offsets. It holds no lock while it reads.
func (d *redrive) catchUp(ctx context.Context) error {
	var now progress
	err := d.sink.use(ctx, ctx, func(ctx context.Context, c *conn) (err error) {
		now, err = d.lockProgress(ctx, c)
		return err
	})
	if err != nil {
		return err
	}
	return d.history.readUpTo(ctx, now.next)
}

func (d *redrive) lockProgress(ctx context.Context, c *conn) (progress, error) {
	return offsets{conn: c, of: d.table.name, topic: d.store.topic}.lockProgress(ctx, d.topicID)
}

// lockProgress reads the offsets, which then stay the same until the transaction ends. Each row has
// the partition, its offset, whether it belongs to the topic with this ID, and whether it has parked
// changes. With parked changes, that offset is the oldest of them. The writer has got further, so
// the whole cursor is loaded.
func (o offsets) lockProgress(ctx context.Context, id record.TopicID) (progress, error) {
	rows, err := o.query(ctx, `SELECT "partition", next_offset, topic = $3 AND topic_id = $4, partitions < 0 FROM `+
		o.name()+o.ofTable()+onlyCursors+` ORDER BY topic, "partition" FOR UPDATE`, o.topic, id)

	now := progress{next: map[int32]int64{}}
	for _, row := range rows {
		switch at, err := parsePlace(row[0], row[1]); {
		case err != nil:
			return now, err
		case !isTrue(row[2]):
			now.shared = true
		case isTrue(row[3]):
			stored, err := o.load(ctx, record.Position{Partition: at.partition})
			if err != nil {
				return now, err
			}
			now.next[at.partition] = stored.taken
		default:
			now.next[at.partition] = at.offset
		}
	}
	return now, err
}

// try runs the transaction of r and counts its result. After a rollback, and outside a dry run, it
// marks a superseded record, and stores the new error of one that was refused again. It returns an
// error only if the redrive must stop.
func (d *redrive) try(ctx context.Context, c *conn, r reject) error {
	c.batch.reset()
	result := c.transact(ctx, d.table, redriving, func() error { return d.write(ctx, c, r) })
	result = c.blame(ctx, d.table, result)
	if d.sink.dialect.isRefusal(result) || errors.Is(result, errNoPartition) {
		result = fmt.Errorf("%w: %w", errRefused, result)
	}

	switch {
	case result == nil, errors.Is(result, errDryRun):
		d.report.Written++
		return nil
	case errors.Is(result, errUnverified):
		d.report.Unverified++
		return nil
	case errors.Is(result, errSuperseded):
		d.report.Superseded++
	case errors.Is(result, errRefused):
		d.report.Refused++
		if d.report.FirstRefusal == "" {
			d.report.FirstRefusal = d.name(r.place) + ", " + result.Error()
		}
	default:
		return result
	}

	if d.options.DryRun {
		return nil
	}
	if errors.Is(result, errSuperseded) {
		return d.store.retire(ctx, c, r)
	}
	return d.store.explain(ctx, c, r, result)
}

// write is the body of the transaction that moves r from the rejects to the table. A dry run also
// runs the deferred checks, and then rolls back with errDryRun.
func (d *redrive) write(ctx context.Context, c *conn, r reject) error {
	if err := d.checkNewest(ctx, c, r); err != nil {
		return err
	}

	taken, err := d.store.take(ctx, c, r)
	if err != nil {
		return err
	}
	if d.history.guarded[r.place] {
		*taken = deletion.OfRepair(*taken, d.table.topic)
	}
	if err := c.batch.add(d.table, taken); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	c.batch.taken = 1

	switch err := c.writeRows(ctx, d.table); {
	case err == nil && c.batch.leftAlone > 0:
		return errSuperseded
	case err != nil || !d.options.DryRun:
		return err
	}
	if err := c.checkDeferred(ctx); err != nil {
		return err
	}
	return errDryRun
}

// checkNewest returns errSuperseded or errUnverified if r must not be written. r is known to be the
// newest if the last record of its key has the same offset and value, and no other topic writes the
// table. If the sink only appends, or the record's key is invalid, the key identifies no row. Such a
// record can overwrite nothing, so the topic need not be read.
func (d *redrive) checkNewest(ctx context.Context, c *conn, r reject) error {
	now, err := d.lockProgress(ctx, c)
	if err != nil {
		return err
	}
	if r.offset >= now.next[r.partition] && !d.options.Overwrite {
		return errUnverified // the offset was set back, or the topic was recreated
	}
	if d.table.target.RunsStatement() && !d.options.Overwrite {
		return errUnverified // the user's SQL may undo the effect of a later record
	}

	row, hasRow := d.history.rowOf(r.key)
	if !hasRow {
		return nil
	}
	if err := d.history.readUpTo(ctx, now.next); err != nil {
		return err
	}

	switch last := d.history.last[row]; {
	case last != nil && last.follows(r.place):
		return errSuperseded
	case d.options.Overwrite, last != nil && *last == r.version && !now.shared:
		return nil
	}
	return errUnverified
}
