package sqlsink

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/record"
)

// A sink can put the records that the database refuses into a table of rejects. A redrive tries
// them again. It reads that table page by page, and holds one page in memory, without the values.
const maxPageRejects, maxPageKeyBytes = 100_000, 32 << 20

// reject is a record in the table of rejects.
type reject struct {
	version
	key []byte
	// rows identifies the rows of the table of rejects that hold the record. There are two if the
	// sink has read and rejected the record twice.
	rows string
}

// rejectStore accesses the rejects of one table and topic.
type rejectStore struct {
	table *table
	topic string
}

// page returns the next rejects that follow the partition and offset in after, sorted by partition
// and offset. Each row of dialect.pageQuery has: 0 partition, 1 offset, 2 digest of the value, 3
// whether there is a key, 4 the key in hexadecimal, 5 the IDs for reject.rows.
func (s rejectStore) page(ctx context.Context, c *conn, after place) ([]reject, error) {
	rows, err := s.pageRows(ctx, c, after)
	if err != nil {
		return nil, fmt.Errorf("read the table of rejects %s: %w", s.table.target.Rejects, err)
	}

	page := make([]reject, len(rows))
	for i, row := range rows {
		at, badPlace := parsePlace(row[0], row[1])
		key, badKey := parseBytes(row[3], row[4])
		if err := errors.Join(badPlace, badKey); err != nil {
			return nil, err
		}
		page[i] = reject{version: version{at, row[2]}, key: key, rows: row[5]}
	}
	return page, nil
}

// where returns the clause for the rows of r, and its five parameters.
func (s rejectStore) where(r reject) (string, []any) {
	const ofRecord = ` AND table_name = $2 AND topic = $3 AND "partition" = $4 AND record_offset = $5`
	args := []any{r.rows, s.table.name.Table, s.topic, r.partition, r.offset}
	return " WHERE " + s.table.dialect.amongRejects + ofRecord, args
}

// change runs a statement on the rows of r, and reports whether they exist. Its own parameters start at $6.
func (s rejectStore) change(ctx context.Context, c *conn, r reject, sql string, more ...any) (bool, error) {
	where, args := s.where(r)
	found, err := c.change(ctx, sql+where, append(args, more...)...)
	if err != nil {
		return false, fmt.Errorf("change the table of rejects %s: %w", s.table.target.Rejects, err)
	}
	return found, nil
}

// take deletes r and returns its record.
func (s rejectStore) take(ctx context.Context, c *conn, r reject) (*record.Record, error) {
	name := s.table.target.Rejects.String()
	where, args := s.where(r)
	rows, err := c.query(ctx, "SELECT value IS NOT NULL, "+s.table.dialect.hexValue+" FROM "+name+where, args...)
	if err != nil {
		return nil, fmt.Errorf("read the table of rejects %s: %w", name, err)
	}
	found, err := s.change(ctx, c, r, "DELETE FROM "+name)
	if err != nil {
		return nil, err
	}
	if !found || len(rows) == 0 {
		return nil, fmt.Errorf("another session has changed the table of rejects %s", name)
	}

	value, err := parseBytes(rows[0][0], rows[0][1])
	return &record.Record{Offset: r.offset, Key: r.key, Value: value}, err
}

// explain stores why r stays in the table.
func (s rejectStore) explain(ctx context.Context, c *conn, r reject, reason error) error {
	_, err := s.change(ctx, c, r, "UPDATE "+s.table.target.Rejects.String()+" SET error = $6", reason)
	return err
}

// retire marks r as superseded by a newer record of its key. The mark is needed because the topic
// may have lost that record by the next redrive.
func (s rejectStore) retire(ctx context.Context, c *conn, r reject) error {
	_, err := s.change(ctx, c, r, s.table.retireStatement())
	return err
}

func parsePlace(partition, offset string) (place, error) {
	p, badPartition := strconv.ParseInt(partition, 10, 32)
	o, badOffset := strconv.ParseInt(offset, 10, 64)
	return place{int32(p), o}, errors.Join(badPartition, badOffset)
}

// parseBytes decodes a binary column that a query returns as two values: whether it IS NOT NULL,
// and its hexadecimal digits. The first is needed because session.query returns "" for NULL. The
// result is nil only for NULL.
func parseBytes(notNull, digits string) ([]byte, error) {
	if !isTrue(notNull) {
		return nil, nil
	}
	return hex.AppendDecode([]byte{}, []byte(digits))
}
