package pgsink

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/record"
)

// A redrive holds one page of rejects, without their values.
const maxPageRejects, maxPageKeyBytes = 100_000, 32 << 20

// reject is a record in the table of rejects.
type reject struct {
	version
	key []byte
	// rows is a tid[] with the rows of the record. A record that was read twice has two.
	rows string
}

// rejectStore accesses the rejects of one table and topic.
type rejectStore struct {
	table *table
	topic string
}

// pageQuery never ends a page inside an offset, which a recreated topic can use twice.
const pageQuery = `SELECT partition, record_offset, digest, key IS NOT NULL, encode(key, 'hex'), tids FROM (
	SELECT *, rank() OVER w AS n, sum(length(key)) OVER (w RANGE UNBOUNDED PRECEDING EXCLUDE GROUP) AS bytes FROM (
		SELECT partition, record_offset, encode(sha256(value), 'hex') AS digest, key, array_agg(ctid) AS tids FROM %s
		WHERE table_name = $1 AND topic = $2 AND (partition, record_offset) > ($3, $4) GROUP BY 1, 2, 3, 4
	) records WINDOW w AS (ORDER BY partition, record_offset)
) numbered WHERE n <= $5 AND coalesce(bytes, 0) < $6 ORDER BY 1, 2`

// page returns the next rejects after a place, in order.
func (s rejectStore) page(ctx context.Context, c *conn, after place) ([]reject, error) {
	rows, err := c.query(ctx, fmt.Sprintf(pageQuery, s.table.target.Rejects),
		s.table.name.Table, s.topic, after.partition, after.offset, maxPageRejects, maxPageKeyBytes)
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

// change runs a statement on the rows of r, unless they have changed. Its own parameters start at $6.
func (s rejectStore) change(ctx context.Context, c *conn, r reject, sql string, more ...any) ([][]string, error) {
	args := append([]any{r.rows, s.table.name.Table, s.topic, r.partition, r.offset}, more...)
	rows, err := c.query(ctx, sql+` WHERE ctid = ANY ($1::tid[])
		AND (table_name, topic, partition, record_offset) = ($2, $3, $4, $5)
		RETURNING value IS NOT NULL, encode(value, 'hex')`, args...)
	if err != nil {
		return nil, fmt.Errorf("change the table of rejects %s: %w", s.table.target.Rejects, err)
	}
	return rows, nil
}

// take deletes r and returns its record.
func (s rejectStore) take(ctx context.Context, c *conn, r reject) (*record.Record, error) {
	rows, err := s.change(ctx, c, r, "DELETE FROM "+s.table.target.Rejects.String())
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("another session has changed the table of rejects %s", s.table.target.Rejects)
	}

	value, err := parseBytes(rows[0][0], rows[0][1])
	return &record.Record{Offset: r.offset, Key: r.key, Value: value}, err
}

// explain stores why r stays in the table.
func (s rejectStore) explain(ctx context.Context, c *conn, r reject, reason error) error {
	_, err := s.change(ctx, c, r, "UPDATE "+s.table.target.Rejects.String()+" SET error = $6", reason)
	return err
}

// retire marks r as superseded. The topic may not show that any more at the next redrive.
func (s rejectStore) retire(ctx context.Context, c *conn, r reject) error {
	_, err := s.change(ctx, c, r, s.table.retireStatement())
	return err
}

func parsePlace(partition, offset string) (place, error) {
	p, badPartition := strconv.ParseInt(partition, 10, 32)
	o, badOffset := strconv.ParseInt(offset, 10, 64)
	return place{int32(p), o}, errors.Join(badPartition, badOffset)
}

// parseBytes returns nil only for NULL.
func parseBytes(notNull, digits string) ([]byte, error) {
	if notNull != "t" {
		return nil, nil
	}
	return hex.AppendDecode([]byte{}, []byte(digits))
}
