package sqlsink

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
)

// rejection is a record for the table of rejects.
type rejection struct {
	record *record.Record
	cause  error
}

func (t *table) hasRejects() bool { return t.target.HasRejects() }

func (t *table) rejectStatement() string {
	return "INSERT INTO " + t.target.Rejects.String() +
		` (table_name, topic, "partition", record_offset, error, "key", value) VALUES ($1, $2, $3, $4, $5, $6, $7)`
}

// storeRejects inserts the rejections of c.batch, which belong to one partition.
func storeRejects(ctx context.Context, c *conn, t *table, topic string, partition int32) error {
	if len(c.batch.rejected) == 0 {
		return nil
	}
	if err := c.writeRejects(ctx, t, topic, partition); err != nil {
		// redact.Text hides the driver's error from errors.As. Otherwise the caller could mistake
		// this failure for the server's refusal of a row in the sink's own table.
		return fmt.Errorf("write the table of rejects %s: %w", t.target.Rejects, redact.Text(err))
	}
	return nil
}

// retireStatement returns an UPDATE that hides rejects from later redrives, by adding a suffix to
// their table_name. The caller adds the WHERE clause.
func (t *table) retireStatement() string {
	return "UPDATE " + t.target.Rejects.String() + " SET table_name = concat(table_name, '.superseded')"
}

// retireRejects hides the earlier rejects of a partition that is written again from the position
// first. The new pass writes or rejects each of those records, so a redrive would repeat them.
// Nothing is done if the user may not update the table of rejects.
func retireRejects(ctx context.Context, c *conn, t *table, topic string, first record.Position) error {
	if !t.hasRejects() {
		return nil
	}

	allowed, err := c.hasPrivilege(ctx, t.target.Rejects, "UPDATE")
	if err != nil || !allowed {
		return err
	}

	_, err = c.query(ctx, t.retireStatement()+`
		WHERE table_name = $1 AND topic = $2 AND "partition" = $3 AND record_offset >= $4`,
		t.name.Table, topic, first.Partition, first.Offset)
	if err != nil {
		return fmt.Errorf("mark the earlier rows in the table of rejects %s: %w", t.target.Rejects, err)
	}
	return nil
}
