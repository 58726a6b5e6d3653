package sqlsink

import (
	"context"
	"fmt"
	"strconv"
)

// A redrive writes rejected records again, and reads the table of rejects in pages to bound its
// memory. A page is a range of partitions and offsets, limited by the number of records and by the
// size of their keys. This file finds the end of the next page.

// These conditions select the rejects of the table $1 and the topic $2 that come after the
// partition and offset ($3, $4). rejectsOfPage also ends at ($5, $6).
const (
	rejectsAfter  = ` WHERE table_name = $1 AND topic = $2 AND ("partition", record_offset) > ($3, $4)`
	rejectsOfPage = rejectsAfter + ` AND ("partition", record_offset) <= ($5, $6)`
)

const keySizesQuery = `SELECT "partition", record_offset, coalesce(sum(length("key")), 0) FROM %s` + rejectsAfter +
	` GROUP BY 1, 2 ORDER BY 1, 2 LIMIT %d`

// pageRows runs dialect.pageQuery for the next page. After a topic was recreated, two rejects can
// have the same partition and offset. A page has all of those or none, because the next page starts
// after that offset. Finding the end of the page takes a separate query, because MySQL 5.7 has no
// window functions.
func (s rejectStore) pageRows(ctx context.Context, c *conn, after place) ([][]string, error) {
	name, args := s.table.target.Rejects, []any{s.table.name.Table, s.topic, after.partition, after.offset}
	sizes, err := c.query(ctx, fmt.Sprintf(keySizesQuery, name, maxPageRejects), args...)
	if err != nil || len(sizes) == 0 {
		return nil, err
	}

	last, err := endOfPage(sizes)
	if err != nil {
		return nil, err
	}
	return c.query(ctx, fmt.Sprintf(s.table.dialect.pageQuery, name), append(args, last.partition, last.offset)...)
}

// endOfPage takes rows of keySizesQuery. It returns the place at which the keys reach maxPageKeyBytes,
// or else the last one.
func endOfPage(sizes [][]string) (place, error) {
	var last []string
	for total := 0; len(sizes) > 0 && total < maxPageKeyBytes; sizes = sizes[1:] {
		last = sizes[0]
		size, _ := strconv.Atoi(last[2]) // a sum of lengths
		total += size
	}
	return parsePlace(last[0], last[1])
}
