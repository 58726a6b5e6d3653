package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// Different Kafka keys can stand for one row, as 070 and 70 do in an integer column. They are
// called spellings of the key. This file finds out from the types of the key columns whether a
// table can have that problem. respelled.go handles the records of such a table.

// MergesKeys implements destination.KeyMerger.
func (s *Sink) MergesKeys(ctx context.Context) (merges bool, err error) {
	err = s.inspect(ctx, func(_ context.Context, _ *conn, t *table) error {
		// A repair (a rebuild or a rollback) writes tombstones for obsolete keys. Such a tombstone
		// could delete the row of another spelling. So if the result is true, the repair writes all
		// rows again after the tombstones. That is also needed for a table in which the row of one
		// spelling blocks the others (refusesSpellings): it may have rejected a new row while the
		// old one was still there.
		merges = t.mergesKeys || t.refusesSpellings
		return nil
	})
	return merges, err
}

// setSpellings notes whether different Kafka keys can write one row (mergesKeys). It also notes a
// key column for which the sink cannot tell which keys those are (looseColumn). The table must have
// passed check.
func (t *table) setSpellings() {
	for n, i := range t.key {
		column := &t.columns[i]
		switch {
		// The column itself takes different texts as equal, as citext does with Ann and ann.
		case column.mergesTexts:
			const message = "two spellings of a key can be one row, so a change of the spelling can lose the row " +
				"if the topic has several partitions"
			t.warnings[message] = fmt.Sprintf("give each key one spelling, or the topic one partition, "+
				"or make the column %q plain text", column.name)
		case column.keepsApart(t.target.Key[n].Type):
			continue
		// The sink can compare spellings only for the types in standardSpellings, and for dates and
		// timestamps, which it always writes in one form.
		case standardSpellings[column.cast] == nil && !column.isInstant():
			t.looseColumn = column.name
		}
		t.mergesKeys = true
	}
}

// keepsApart reports whether different values of a field are certain to differ in the column too. A
// plain text column stores every value as it is. Any other column parses its value, and a string or
// an untyped field may have several texts for one value. An array is never certain.
func (t *columnType) keepsApart(field *schema.Type) bool {
	if t.cast == "text" || t.cast == "character varying" {
		return true
	}
	hasSpellings := field.Kind == schema.Any || field.Kind == schema.String
	return !hasSpellings && !t.array
}

// HasWritten implements destination.KeyMerger. It reports whether the cursors in the database have
// reached the positions in ends.
func (s *Sink) HasWritten(ctx context.Context, ends []record.Position) (bool, error) {
	err := s.inspect(ctx, func(ctx context.Context, c *conn, t *table) error {
		topic, err := offsets{conn: c, of: t.name}.knownTopic(ctx, ends[0])
		if err != nil {
			return err
		}
		return offsets{conn: c, of: t.name, topic: topic}.await(ctx, ends, func(at cursor) int64 { return at.Offset })
	})
	if errors.Is(err, destination.ErrWaiting) {
		return false, nil
	}
	return err == nil, err
}

// inspect calls f with a connection and a recent description of the table.
func (s *Sink) inspect(ctx context.Context, f func(context.Context, *conn, *table) error) error {
	return s.use(ctx, ctx, func(ctx context.Context, c *conn) error {
		t, err := s.describe(ctx, c, time.Now().Add(-maxTableAge))
		if err != nil {
			return err
		}
		return f(ctx, c, t)
	})
}
