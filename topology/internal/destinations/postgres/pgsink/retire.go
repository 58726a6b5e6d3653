package pgsink

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// ofTopicID selects the offsets of one topic. It does not use relation, because the table may be dropped.
const ofTopicID = " WHERE table_name = $1 AND split_part(topic, '@', 1) = $2 AND topic_id = $3"

// Cursors implements destination.Retirer.
func (s *Sink) Cursors(ctx context.Context, topic record.Position) (found destination.Cursors, _ error) {
	err := s.useOffsets(ctx, func(ctx context.Context, o offsets) error {
		rows, err := o.conn.query(ctx, "SELECT has_table_privilege($4::text, 'DELETE') FROM "+o.name()+ofTopicID,
			o.of.Table, topic.Topic, topic.TopicID, o.name())
		found.Place, found.Count = o.name(), len(rows)
		if len(rows) > 0 && rows[0][0] != "t" {
			found.Denied = fmt.Errorf("grant this user DELETE on %s", o.name())
		}
		return err
	})
	return found, err
}

// RemoveCursors implements destination.Retirer.
func (s *Sink) RemoveCursors(ctx context.Context, topic record.Position) error {
	return s.useOffsets(ctx, func(ctx context.Context, o offsets) error {
		_, err := o.conn.query(ctx, "DELETE FROM "+o.name()+ofTopicID, o.of.Table, topic.Topic, topic.TopicID)
		return err
	})
}

// useOffsets calls f if the table weir_offsets exists.
func (s *Sink) useOffsets(ctx context.Context, f func(context.Context, offsets) error) error {
	return s.use(ctx, ctx, func(ctx context.Context, c *conn) error {
		o := offsets{conn: c, of: s.target.Table}
		if t, err := readTable(ctx, c, s.target); err == nil {
			o.of = t.name
		} else if !errors.Is(err, errNoTable) {
			return err
		}

		rows, err := c.query(ctx, "SELECT 1 WHERE to_regclass($1) IS NOT NULL", o.name())
		if err != nil || len(rows) == 0 {
			return err
		}
		return f(ctx, o)
	})
}
