package pgsink

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// offsetsColumns is a stored format. relation tells a table from an earlier one of the same name.
// Unlike an oid, a regclass survives pg_dump. partitions is the topic's count at the last write.
const offsetsColumns = `table_name text NOT NULL, topic text NOT NULL, partition integer NOT NULL,
	next_offset bigint NOT NULL CHECK (next_offset >= 0), leader_epoch integer NOT NULL, topic_id text NOT NULL,
	relation regclass NOT NULL, partitions integer NOT NULL, PRIMARY KEY (table_name, topic, partition)`

// ofPartition selects the row that the first parameters of offsets.query name.
const ofPartition = " WHERE table_name = $1 AND relation = $2::regclass AND topic = $3 AND partition = $4"

// offsets accesses the rows of weir_offsets that belong to one table.
type offsets struct {
	conn *conn
	of   sqltable.Name
	// topic is the stored name of the topic. Only the methods for partitions need it.
	topic string
}

func offsetsName(of sqltable.Name) sqltable.Name {
	return sqltable.Name{Schema: of.Schema, Table: sqltable.OffsetsTable}
}

func (o offsets) name() string { return offsetsName(o.of).String() }

// query runs a statement in which $1 is table_name and $2 is relation.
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

// load returns the stored position of the partition of p, or destination.ErrMoved if there is none.
func (o offsets) load(ctx context.Context, p record.Position) (record.Position, error) {
	rows, err := o.query(ctx, "SELECT next_offset, leader_epoch, topic_id FROM "+o.name()+ofPartition,
		o.topic, p.Partition)
	if err != nil {
		return p, err
	}
	if len(rows) == 0 {
		return p, moved(p)
	}
	offset, badOffset := strconv.ParseInt(rows[0][0], 10, 64)
	epoch, badEpoch := strconv.ParseInt(rows[0][1], 10, 32)
	stored := p
	stored.Offset, stored.LeaderEpoch = offset, int32(epoch)
	if err := errors.Join(badOffset, badEpoch, stored.TopicID.UnmarshalText([]byte(rows[0][2]))); err != nil {
		return p, fmt.Errorf("%s has an invalid row for partition %d: %w", o.name(), p.Partition, err)
	}
	return stored, nil
}

// start stores first unless the partition has a position, and returns the stored one. It waits for
// a writer that holds the row, so try load first.
func (o offsets) start(ctx context.Context, first record.Position, partitions int) (record.Position, error) {
	_, err := o.query(ctx, "INSERT INTO "+o.name()+`
		(table_name, relation, topic, partition, next_offset, leader_epoch, topic_id, partitions)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT DO NOTHING`,
		o.topic, first.Partition, first.Offset, first.LeaderEpoch, first.TopicID, partitions)
	if err != nil {
		return first, err
	}
	return o.load(ctx, first)
}

// verify returns destination.ErrMoved unless want is stored.
func (o offsets) verify(ctx context.Context, want record.Position) error {
	stored, err := o.load(ctx, want)
	if err == nil && stored != want {
		return moved(want)
	}
	return err
}

// move replaces from with to, and locks the row. It returns destination.ErrMoved unless from is stored.
func (o offsets) move(ctx context.Context, from, to record.Position, partitions int) error {
	rows, err := o.query(ctx,
		"UPDATE "+o.name()+" SET next_offset = $7, topic_id = $8, leader_epoch = $9, partitions = $10"+
			ofPartition+" AND next_offset = $5 AND topic_id = $6 RETURNING 1",
		o.topic, from.Partition, from.Offset, from.TopicID, to.Offset, to.TopicID, to.LeaderEpoch, partitions)
	if err == nil && len(rows) == 0 {
		return moved(from)
	}
	return err
}

// writerMark is a lock that excludes nobody. It identifies the transaction of a writer, which the
// name of the application cannot: other clients may share the URL or a pooled session.
const writerMark = "SELECT pg_advisory_xact_lock_shared(" + lockNumber + ", 1)"

// evictStalled ends the sessions of other writers that hold an offset of the table and wait for
// their client. It spares a transaction that is younger than the timeout.
func (o offsets) evictStalled(ctx context.Context) error {
	_, err := o.query(ctx, "SELECT pg_terminate_backend(a.pid) FROM pg_stat_activity a JOIN "+o.name()+
		` o ON o.xmax = a.backend_xid
		WHERE o.table_name = $1 AND o.relation = $2::regclass AND a.usename = session_user
		AND a.pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND (classid, objid, objsubid) = (`+
		lockNumber+`, 1, 2))
		AND a.wait_event_type = 'Client'
		AND a.xact_start < clock_timestamp() - $3 * interval '1 millisecond'`, o.conn.timeout.Milliseconds())
	return err
}
