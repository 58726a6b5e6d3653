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

// writeRejects inserts the rejections of c.batch, which belong to the partition of at.
func writeRejects(ctx context.Context, c *conn, t *table, at record.Position) error {
	if len(c.batch.rejected) == 0 {
		return nil
	}
	var inserts pgconn.Batch
	sql, formats := t.rejectStatement(), []int16{5: binaryFormat, 6: binaryFormat}
	for _, r := range c.batch.rejected {
		inserts.ExecParams(sql, [][]byte{
			[]byte(t.name.Table), []byte(at.Topic), strconv.AppendInt(nil, int64(at.Partition), 10),
			strconv.AppendInt(nil, r.record.Offset, 10), []byte(r.cause.Error()), r.record.Key, r.record.Value,
		}, nil, formats, nil)
	}
	if err := c.pg.ExecBatch(ctx, &inserts).Close(); err != nil {
		// Text drops the class of the error, which must not count as the refusal of a row.
		return fmt.Errorf("write the table of rejects %s: %w", t.target.Rejects, redact.Text(ofRows(err)))
	}
	return nil
}
