package pgsink

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
)

// rejectsColumns is a stored format. Keys and values are bytea, which takes any record.
const rejectsColumns = `table_name text NOT NULL, topic text NOT NULL, partition integer NOT NULL,
	record_offset bigint NOT NULL, error text NOT NULL, key bytea, value bytea,
	rejected_at timestamptz NOT NULL DEFAULT now()`

// rejection is a record for the table of rejects.
type rejection struct {
	record *record.Record
	cause  error
}

func (t *table) hasRejects() bool { return t.target.Rejects.Table != "" }

func (t *table) rejectStatement() string {
	return "INSERT INTO " + t.target.Rejects.String() +
		" (table_name, topic, partition, record_offset, error, key, value) VALUES ($1, $2, $3, $4, $5, $6, $7)"
}

// writeRejects inserts the rejections of c.batch, which belong to one partition.
func writeRejects(ctx context.Context, c *conn, t *table, topic string, partition int32) error {
	if len(c.batch.rejected) == 0 {
		return nil
	}
	var inserts pgconn.Batch
	sql, formats := t.rejectStatement(), []int16{5: binaryFormat, 6: binaryFormat}
	for _, r := range c.batch.rejected {
		inserts.ExecParams(sql, [][]byte{
			[]byte(t.name.Table), []byte(topic), strconv.AppendInt(nil, int64(partition), 10),
			strconv.AppendInt(nil, r.record.Offset, 10), []byte(r.cause.Error()), r.record.Key, r.record.Value,
		}, nil, formats, nil)
	}
	if err := c.pg.ExecBatch(ctx, &inserts).Close(); err != nil {
		// Text drops the class of the error, which must not count as the refusal of a row.
		return fmt.Errorf("write the table of rejects %s: %w", t.target.Rejects, redact.Text(ofRows(err)))
	}
	return nil
}

// retireStatement hides rejects from later redrives. It needs a WHERE clause.
func (t *table) retireStatement() string {
	return "UPDATE " + t.target.Rejects.String() + " SET table_name = table_name || '.superseded'"
}

// retireRejects marks the rejects of a partition that is written again from first. The new pass
// writes or rejects each of those records, so a redrive would repeat it.
func retireRejects(ctx context.Context, c *conn, t *table, topic string, first record.Position) error {
	if !t.hasRejects() {
		return nil
	}

	allowed, err := c.query(ctx,
		"SELECT 1 WHERE has_table_privilege($1, 'SELECT') AND has_table_privilege($1, 'UPDATE')",
		t.target.Rejects)
	if err != nil || len(allowed) == 0 {
		return err
	}

	_, err = c.query(ctx, t.retireStatement()+`
		WHERE table_name = $1 AND topic = $2 AND partition = $3 AND record_offset >= $4`,
		t.name.Table, topic, first.Partition, first.Offset)
	if err != nil {
		return fmt.Errorf("mark the earlier rows in the table of rejects %s: %w", t.target.Rejects, err)
	}
	return nil
}
