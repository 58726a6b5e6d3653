package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// offsets accesses the rows of weir_offsets that belong to one table.
type offsets struct {
	conn session
	// of is the sink's table.
	of sqltable.Name
	// topic is the value of the column topic. Only the methods that access a single partition need
	// it.
	topic string
}

func offsetsName(of sqltable.Name) sqltable.Name {
	return sqltable.Name{Schema: of.Schema, Table: sqltable.OffsetsTable}
}

func (o offsets) name() string { return offsetsName(o.of).String() }

// shownName returns the quoted name of the table of offsets, for a statement that an administrator
// runs.
func (o offsets) shownName() string { return o.conn.dialect().quoteTable(offsetsName(o.of)) }

func (o offsets) literal(text string) string { return o.conn.dialect().literal(text) }

// withRelation returns the SQL fragment part if weir_offsets has the column relation, and otherwise
// "". Only PostgreSQL has that column. It identifies the sink's table, so that a table which was
// dropped and created again does not inherit the old offsets.
func (o offsets) withRelation(part string) string {
	if o.conn.dialect().hasRelation {
		return part
	}
	return ""
}

// ofTable returns the WHERE clause that selects the table's rows, for a statement that
// offsets.query runs.
func (o offsets) ofTable() string {
	return " WHERE table_name = $1" + o.withRelation(" AND relation = $2::regclass")
}

func (o offsets) ofPartition() string { return o.ofTable() + ` AND topic = $3 AND "partition" = $4` }

// query runs a statement on weir_offsets. $1 is the table's name, for the column table_name. $2 is
// its qualified name, for the column relation, which only PostgreSQL has. more starts at $3.
func (o offsets) query(ctx context.Context, sql string, more ...any) ([][]string, error) {
	rows, err := o.conn.query(ctx, sql, append([]any{o.of.Table, o.of}, more...)...)
	if err != nil {
		return nil, fmt.Errorf("access %s: %w", o.name(), err)
	}
	return rows, nil
}

func moved(from record.Position) error {
	return fmt.Errorf("partition %d is not at offset %d: %w", from.Partition, from.Offset, destination.ErrMoved)
}

// cursor is a partition's progress, as weir_offsets stores it. All records before its position are
// written.
type cursor struct {
	record.Position
	// parks is true if the partition has parked changes, which a constraint has refused and which
	// wait for a retry. The position is then that of the oldest one. Each record before taken is
	// written or parked.
	parks bool
	taken int64
}

func cursorAt(p record.Position) cursor { return cursor{Position: p, taken: p.Offset} }

// sign returns the sign with which the partition count is stored. A negative count marks a
// partition with parked changes.
func (c cursor) sign() int {
	if c.parks {
		return -1
	}
	return 1
}

// load returns the cursor of the partition of p, or destination.ErrMoved if there is none. With
// parked changes, cursor.taken comes from a second row; see parked_store.go.
func (o offsets) load(ctx context.Context, p record.Position) (cursor, error) {
	query := "SELECT next_offset, leader_epoch, topic_id, partitions < 0 FROM " + o.name() + o.ofPartition()
	rows, err := o.query(ctx, query, o.topic, p.Partition)
	if err != nil {
		return cursorAt(p), err
	}
	if len(rows) == 0 {
		return cursorAt(p), moved(p)
	}
	offset, badOffset := strconv.ParseInt(rows[0][0], 10, 64)
	epoch, badEpoch := strconv.ParseInt(rows[0][1], 10, 32)
	stored := cursor{Position: p, parks: isTrue(rows[0][3]), taken: offset}
	stored.Offset, stored.LeaderEpoch = offset, int32(epoch)
	if err := errors.Join(badOffset, badEpoch, stored.TopicID.UnmarshalText([]byte(rows[0][2]))); err != nil {
		return cursorAt(p), fmt.Errorf("%s has an invalid row for partition %d: %w", o.name(), p.Partition, err)
	}
	if !stored.parks {
		return stored, nil
	}

	rows, err = o.query(ctx, query, o.topic+parkedSuffix, p.Partition)
	if len(rows) > 0 {
		taken, _ := strconv.ParseInt(rows[0][0], 10, 64) // a bigint
		stored.taken = max(offset, taken)
	}
	return stored, err
}

// insert begins a statement that adds rows.
func (o offsets) insert() string {
	return "INSERT INTO " + o.name() + " (table_name, " + o.withRelation("relation, ") +
		`topic, "partition", next_offset, leader_epoch, topic_id, partitions) VALUES `
}

// start gives a partition that has no cursor yet the position first, and returns the cursor that is
// stored afterwards. Its INSERT waits if another writer has locked the row, so callers should try
// load before it.
func (o offsets) start(ctx context.Context, first record.Position, partitions int) (cursor, error) {
	_, err := o.query(ctx,
		o.insert()+"($1, "+o.withRelation("$2, ")+"$3, $4, $5, $6, $7, $8) "+o.conn.dialect().keepExisting,
		o.topic, first.Partition, first.Offset, first.LeaderEpoch, first.TopicID, partitions)
	if err != nil {
		return cursorAt(first), err
	}
	return o.load(ctx, first)
}

// verify returns destination.ErrMoved unless want is stored.
func (o offsets) verify(ctx context.Context, want cursor) error {
	stored, err := o.load(ctx, want.Position)
	if err == nil && stored != want {
		return moved(want.Position)
	}
	return err
}

// move replaces the stored cursor from with the cursor to, which locks the row. It returns
// destination.ErrMoved unless the row has the offset, the topic ID and the sign of from. It neither
// compares nor stores cursor.taken, which has a row of its own. partitions is the topic's count.
func (o offsets) move(ctx context.Context, from, to cursor, partitions int) error {
	found, err := o.conn.change(ctx,
		"UPDATE "+o.name()+" SET next_offset = $7, topic_id = $8, leader_epoch = $9, partitions = $10"+
			o.ofPartition()+" AND next_offset = $5 AND topic_id = $6 AND partitions * $11 > 0",
		o.of.Table, o.of, o.topic, from.Partition, from.Offset, from.TopicID,
		to.Offset, to.TopicID, to.LeaderEpoch, to.sign()*partitions, from.sign())
	if err != nil {
		return fmt.Errorf("access %s: %w", o.name(), err)
	}
	if !found {
		return moved(from.Position)
	}
	return nil
}

// verifyAll returns destination.ErrMoved unless each of the cursors is stored, by the comparison of move.
// lock ends the query, which reads the cursors in the order of lockPartitions.
func (o offsets) verifyAll(ctx context.Context, want []cursor, lock string) error {
	rows, err := o.query(ctx, `SELECT "partition", next_offset, topic_id, partitions < 0 FROM `+o.name()+o.ofTable()+
		` AND topic = $3 ORDER BY "partition"`+lock, o.topic)
	if err != nil {
		return err
	}
	byPartition := map[string][]string{}
	for _, r := range rows {
		byPartition[r[0]] = r
	}
	for _, c := range want {
		r := byPartition[fmt.Sprint(c.Partition)]
		if r == nil || r[1] != fmt.Sprint(c.Offset) || r[2] != fmt.Sprint(c.TopicID) || isTrue(r[3]) != c.parks {
			return moved(c.Position)
		}
	}
	return nil
}

// moveAll stores cursors without parked changes in one statement. The transaction must have locked and
// verified their rows. partitions is the topic's count.
func (o offsets) moveAll(ctx context.Context, to []cursor, partitions int) error {
	var numbers []string
	var next, epochs, ids strings.Builder
	args := []any{o.topic, partitions}
	for _, c := range to {
		numbers = append(numbers, fmt.Sprint(c.Partition))
		fmt.Fprintf(&next, " WHEN %d THEN %d", c.Partition, c.Offset)
		fmt.Fprintf(&epochs, " WHEN %d THEN %d", c.Partition, c.LeaderEpoch)
		args = append(args, c.TopicID)
		fmt.Fprintf(&ids, " WHEN %d THEN $%d", c.Partition, len(args)+2)
	}
	_, err := o.query(ctx, fmt.Sprintf(`UPDATE %s SET partitions = $4, next_offset = CASE "partition"%s END, `+
		`leader_epoch = CASE "partition"%s END, topic_id = CASE "partition"%s END%s AND topic = $3 AND "partition" IN (%s)`,
		o.name(), &next, &epochs, &ids, o.ofTable(), strings.Join(numbers, ", ")), args...)
	return err
}
