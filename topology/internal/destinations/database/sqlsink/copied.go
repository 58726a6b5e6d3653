package sqlsink

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// A sink without a key appends rows. If it finds a table with rows but no stored offsets, it would
// append the whole topic. That duplicates the rows if the table is a copy of one that the sink has
// filled. This file looks for signs of such a copy, and then stops the sink with an error. The
// error has the SQL statements with which an administrator can store the right offsets.

// noteTimeout limits a request to the checkpoint store.
const noteTimeout = time.Minute

// noteDelivery calls the function resume, which reads the writer's offsets from the database or
// stores the first ones. Its argument tells whether a note in the checkpoint store says that the
// job has appended this topic to a table before. Afterwards noteDelivery writes that note. A sink
// with a key needs no note, because it cannot duplicate rows, unless it runs the user's SQL.
//
// The note is read before resume and written after it. So if another instance starts at the same
// time and has written the note, resume also finds that instance's offsets. A note without offsets
// would be mistaken for a sign of a copy.
func (s *Sink) noteDelivery(ctx context.Context, first record.Position, resume func(delivered bool) error) error {
	if s.deliveries == nil || len(s.target.Key) > 0 && !s.target.RunsStatement() {
		return resume(false)
	}

	reading, cancelRead := context.WithTimeout(ctx, noteTimeout)
	defer cancelRead()
	delivered, err := s.deliveries.Has(reading, first)
	if err != nil {
		return err
	}
	if err := resume(delivered); err != nil || delivered {
		return err
	}

	writing, cancelWrite := context.WithTimeout(ctx, noteTimeout)
	defer cancelWrite()
	return s.deliveries.Add(writing, first)
}

// checkUnknownRows runs before the first append to a table, and returns an error if the table may
// be a copy. That is so if the table has rows but no offsets, and either the job has delivered the
// topic before, or another table of the database has records of the topic. Only an administrator
// knows whether the table is a copy, and when it was made.
func (w *writer) checkUnknownRows(ctx context.Context, c *conn, t *table, first record.Position, delivered bool) error {
	if t.target.RunsStatement() {
		return w.checkNotRun(ctx, c, t, first, delivered)
	}
	stored := w.offsets(c, t)
	if len(t.key) > 0 || t.target.KeepsRows {
		return nil
	}
	if unknown, err := stored.hasUnknownRows(ctx); err != nil || !unknown {
		return err
	}

	from, err := stored.findOriginal(ctx, first)
	if err != nil {
		return fmt.Errorf("look for other tables with the records of the topic: %w", err)
	}
	if from.offset > 0 || delivered {
		return stored.refuseCopy(from, first, w.partitions)
	}

	w.sink.logger.Warn("appending the whole topic to a table that has rows but no offsets; "+
		"rows that came from this topic will be there twice", "table", t.name.String(), "topic", w.topic)
	return nil
}

// hasUnknownRows reports whether the table has rows but no offsets. Another writer may make its
// first write meanwhile, and stores its offset before its rows. So the rows must be looked for
// first. Otherwise this function could miss the offset and then see the rows.
func (o offsets) hasUnknownRows(ctx context.Context) (bool, error) {
	filled, err := o.hasRows(ctx)
	if err != nil { // the user may not read the table
		filled, err = o.conn.mayHaveRows(ctx, o.of)
	}
	if err != nil || !filled {
		return false, err
	}

	found, err := hasAny(o.query(ctx, "SELECT 1 FROM "+o.name()+o.ofTable()+" LIMIT 1"))
	return !found, err
}

// original is a table that has records of a topic. It may have been dropped since.
type original struct {
	name sqltable.Name
	// offset is the sum of the table's stored offsets over all partitions.
	offset int64
}

// findOriginal returns the table that has read furthest in the topic of p, or the zero value.
func (o offsets) findOriginal(ctx context.Context, p record.Position) (best original, _ error) {
	schemas, err := o.conn.offsetSchemas(ctx, o.of)
	if err != nil {
		return best, err
	}

	for _, s := range schemas {
		store := sqltable.Name{Schema: s[0], Table: sqltable.OffsetsTable}
		rows, err := o.conn.query(ctx, "SELECT table_name, sum(next_offset) FROM "+store.String()+
			" WHERE "+o.conn.dialect().topicName+" = $1 AND topic_id = $2 GROUP BY 1 ORDER BY 1",
			p.Topic, p.TopicID)
		if err != nil {
			return best, err
		}

		for _, r := range rows {
			if offset, _ := strconv.ParseInt(r[1], 10, 64); offset > best.offset {
				best = original{sqltable.Name{Schema: s[0], Table: r[0]}, offset}
			}
		}
	}
	return best, nil
}

// waysToStart returns two statements for an administrator. proceed copies the offsets of the original
// table, so that the sink continues from there. begin stores the first offset of the partition, so that
// the sink writes the whole topic.
func (o offsets) waysToStart(from original, first record.Position, partitions int) (proceed, begin string) {
	d := o.conn.dialect()
	name, relation := d.literal(o.of.Table), o.withRelation(d.literal(o.of.String())+", ")
	proceed = fmt.Sprintf("INSERT INTO %s SELECT %s, topic, %s, next_offset, leader_epoch, topic_id, %s"+
		"partitions FROM %s WHERE table_name = %s",
		o.shownName(), name, d.quote("partition"), relation,
		d.quoteTable(offsetsName(from.name)), d.literal(from.name.Table))
	begin = fmt.Sprintf("INSERT INTO %s VALUES (%s, '%s', %d, %d, %d, '%s', %s%d)", o.shownName(), name,
		o.topic, first.Partition, first.Offset, first.LeaderEpoch, first.TopicID, relation, partitions)
	return proceed, begin
}

// refuseCopy returns the error for a table that may be a copy. The error lists the choices of the
// administrator, with the SQL statements to run. from is zero if the database has no original.
func (o offsets) refuseCopy(from original, first record.Position, partitions int) error {
	proceed, begin := o.waysToStart(from, first, partitions)
	if from.offset == 0 {
		return fmt.Errorf("table %s has rows but no offsets, and may be a copy, because the job has delivered the topic "+
			"before; empty it to have it filled again, or copy its rows of %s as they were at the time of the copy; "+
			"if it has no row from the topic, run: %s", o.of, sqltable.OffsetsTable, begin)
	}
	return fmt.Errorf("table %s has rows but no offsets, and may be a copy of %s; empty it to have it filled again; "+
		"if it was copied after the sink's last write, run: %s; if it has no row from the topic, run: %s",
		o.of, from.name, proceed, begin)
}

func (o offsets) hasRows(ctx context.Context) (bool, error) {
	rows, err := o.conn.query(ctx, "SELECT 1 FROM "+o.of.String()+" LIMIT 1")
	return len(rows) > 0, err
}
