package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// This file is the first step of a comparison; see compare.go.

const (
	// cursorPoll is the time between two reads of the cursors, while the writers are behind.
	cursorPoll = 200 * time.Millisecond
	// fewOffsets is the lag up to which the topic is read, to tell records from transaction markers.
	fewOffsets = 64
)

// snapshot tells which records of the topic a table has at one moment.
type snapshot struct {
	// topic is the name of the topic in weir_offsets. It is empty if the topic has no offsets.
	topic string
	// cursors has the cursor of each partition. It is zero for a partition that has none.
	cursors []cursor
	parked  map[place]bool
	// otherTopic names another topic with offsets for the table, or is empty.
	otherTopic string
}

// has reports whether the table has the record at p, or has rejected it.
func (s *snapshot) has(p place) bool {
	return int(p.partition) < len(s.cursors) && p.offset < s.cursors[p.partition].taken && !s.parked[p]
}

// readCursors sets c.snapshot. It takes several statements, so its result is exact only within a
// snapshot of the database.
func (c *tableComparison) readCursors(ctx context.Context, conn *conn) error {
	s := &c.snapshot
	*s = snapshot{cursors: make([]cursor, len(c.due)), parked: map[place]bool{}}
	if found, err := conn.hasTable(ctx, offsetsName(c.table.name)); err != nil || !found {
		return err
	}

	o := offsets{conn: conn, of: c.table.name}
	topic, err := o.knownTopic(ctx, c.options.Topic)
	if err != nil || topic == "" {
		return err
	}
	s.topic, o.topic = topic, topic
	if err := o.checkNotKept(ctx, c.table); err != nil {
		return err
	}

	others, err := o.query(ctx, "SELECT min(topic) FROM "+o.name()+o.ofTable()+onlyCursors+" AND topic <> $3", topic)
	if err != nil {
		return err
	}
	s.otherTopic = others[0][0]

	for partition := range int32(len(c.due)) {
		at, parked, err := o.parkedOffsets(ctx, record.Position{Partition: partition})
		if errors.Is(err, destination.ErrMoved) || err == nil && c.options.Topic.TopicID.Replaces(at.TopicID) {
			continue
		}
		if err != nil {
			return err
		}
		s.cursors[partition] = at
		for _, offset := range parked {
			s.parked[place{partition, offset}] = true
		}
	}
	return nil
}

// awaitWriters waits until the table has the records that the topic had at the start. Without that,
// a table whose delivery is blocked would pass for right. If the time is up first, the comparison
// goes on, and the result says that it is incomplete.
func (c *tableComparison) awaitWriters(ctx context.Context) (caughtUp bool, _ error) {
	for began := time.Now(); ; {
		if err := c.sink.use(ctx, ctx, c.readCursors); err != nil {
			return false, err
		}
		lag, err := c.lag(ctx)
		if err != nil || lag == 0 {
			return err == nil, err
		}
		if time.Since(began) >= c.options.Patience {
			c.result.Skip("the table still lacks %d offsets of its topic after %v; weir status shows why",
				lag, duration.Format(c.options.Patience))
			return false, nil
		}

		c.tell("waiting for the job to deliver %d offsets", lag)
		if err := sleep.For(ctx, cursorPoll); err != nil {
			return false, err
		}
	}
}

// lag returns the number of offsets in c.due that are not delivered. A partition counts only if
// they may include a record, because a stopped job may not have passed its last transaction marker.
func (c *tableComparison) lag(ctx context.Context) (lag int64, _ error) {
	for partition := range int32(len(c.due)) {
		due := c.due[partition]
		from := max(c.snapshot.cursors[partition].Offset, due.From)
		hasRecord := due.To-from > fewOffsets
		if from < due.To && !hasRecord {
			if err := c.log.Read(ctx, partition, from, due.To, func(*record.Record) { hasRecord = true }); err != nil {
				return 0, err
			}
		}
		if hasRecord {
			lag += due.To - from
		}
	}
	return lag, nil
}

// readSnapshot reads the cursors and the rows of the table as of one moment. It has a connection of
// its own, because the sink's timeout applies to each row here, and not to the whole transaction.
func (c *tableComparison) readSnapshot(ctx context.Context) (err error) {
	timeout := c.table.target.Timeout
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(timeout, func() {
		cancel(fmt.Errorf("%s has sent no row within %s.timeout, %v",
			c.sink.dialect.label, c.sink.dialect.section, duration.Format(timeout)))
	})
	defer silence.Stop()

	own := new(conn)
	if own.session, err = c.sink.connect(ctx, &own.batch); err != nil {
		return err
	}
	defer own.disconnect()
	if err := c.beginSnapshot(ctx, own); err != nil {
		return err
	}

	var count int64
	err = own.readRows(ctx, c.table, c.columns, func(row values) error {
		silence.Reset(timeout)
		count++
		c.tell("read %d rows", count)
		return c.addRow(comparedRow{values: row})
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// beginSnapshot starts the transaction, and reads the cursors in it.
func (c *tableComparison) beginSnapshot(ctx context.Context, own *conn) error {
	if err := own.beginSnapshot(ctx, c.table); err != nil {
		return err
	}
	if err := c.readCursors(ctx, own); err != nil {
		return err
	}

	// The writers of partitions that were added meanwhile have put rows into the snapshot.
	spans, err := c.log.Spans(ctx)
	if err != nil || len(spans) == len(c.due) {
		return err
	}
	c.due = slices.Clone(spans)
	return c.readCursors(ctx, own)
}
