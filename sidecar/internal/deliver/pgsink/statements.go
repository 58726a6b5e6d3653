package pgsink

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/postgres"
)

// Constants of PostgreSQL's protocol.
const (
	binaryFormat = 1
	textOID      = 25
	nullLength   = math.MaxUint32
)

// writeRows applies the runs of c.batch in order. No value is ever part of a statement's text.
func writeRows(ctx context.Context, c *conn, t *table) error {
	for _, r := range c.batch.runs {
		if err := writeRun(ctx, c, t, r); err != nil {
			return err
		}
	}
	return nil
}

func writeRun(ctx context.Context, c *conn, t *table, r run) error {
	switch {
	case len(t.key) == 0 && t.rowSecurity: // which COPY does not support
		return sendArrays(ctx, c, t.insertStatement(r.columns), r)
	case len(t.key) == 0:
		c.wire = c.batch.appendCopyData(c.wire[:0], r)
		_, err := c.pg.CopyFrom(ctx, bytes.NewReader(c.wire), fmt.Sprintf("COPY %s (%s) FROM STDIN", t.name, t.names(r.columns)))
		return err
	}
	deletes, upserts := c.batch.netEffect(t, r.changes)
	if err := sendArrays(ctx, c, t.deleteStatement(), run{t.key, deletes}); err != nil {
		return err
	}
	return sendArrays(ctx, c, t.insertStatement(r.columns), run{r.columns, upserts})
}

// copyEscapes has the letter that follows a backslash, for the bytes that COPY would interpret.
var copyEscapes = [256]byte{'\\': '\\', '\t': 't', '\n': 'n', '\r': 'r'}

// appendCopyData appends the rows of r in the text format of COPY.
func (b *batch) appendCopyData(dst []byte, r run) []byte {
	for _, c := range r.changes {
		for _, i := range r.columns {
			value := b.cells[c.row+i]
			if value.state != hasText {
				dst = append(dst, `\N`...)
			}
			text, from := b.textOf(value), 0
			for at, char := range text {
				if letter := copyEscapes[char]; letter != 0 {
					dst, from = append(append(dst, text[from:at]...), '\\', letter), at+1
				}
			}
			dst = append(append(dst, text[from:]...), '\t')
		}
		dst[len(dst)-1] = '\n'
	}
	return dst
}

// sendArrays runs a statement that takes a text[] for each column of r.
func sendArrays(ctx context.Context, c *conn, sql string, r run) error {
	if len(r.changes) == 0 {
		return nil
	}
	var params [][]byte
	c.wire = c.wire[:0]
	for _, i := range r.columns {
		start := len(c.wire)
		c.wire = c.batch.appendTextArray(c.wire, r.changes, i)
		params = append(params, c.wire[start:])
	}
	_, err := c.pg.ExecParams(ctx, sql, params, nil, []int16{binaryFormat}, nil).Close()
	return err
}

// appendTextArray appends one column in the binary format of a text[].
func (b *batch) appendTextArray(dst []byte, changes []change, column int) []byte {
	const dimensions, mayHaveNulls, lowerBound = 1, 1, 1
	for _, n := range []uint32{dimensions, mayHaveNulls, textOID, uint32(len(changes)), lowerBound} {
		dst = binary.BigEndian.AppendUint32(dst, n)
	}
	for _, c := range changes {
		if value := b.cells[c.row+column]; value.state == hasText {
			dst = append(binary.BigEndian.AppendUint32(dst, value.end-value.start), b.textOf(value)...)
		} else {
			dst = binary.BigEndian.AppendUint32(dst, nullLength)
		}
	}
	return dst
}

// lockStatement keeps the table from being replaced after its offset is checked. It waits only for
// the first lock. A restore locks the tables in its own order, and a deadlock could abort it.
func (t *table) lockStatement() string {
	others := offsetsName(t.name).String()
	if t.hasRejects() {
		others += ", " + t.target.Rejects.String()
	}
	return fmt.Sprintf("LOCK TABLE ONLY %s IN ROW EXCLUSIVE MODE; LOCK TABLE %s IN ROW EXCLUSIVE MODE NOWAIT", t.name, others)
}

// insertStatement returns the insert for sendArrays. It is an upsert if the sink has a key.
func (t *table) insertStatement(columns []int) string {
	insert := fmt.Sprintf("INSERT INTO %s AS target (%s) OVERRIDING SYSTEM VALUE %s", t.name, t.names(columns), t.selectArrays(columns))
	if len(t.key) == 0 {
		return insert
	}
	var updates []string
	for _, i := range columns {
		if name := postgres.Quote(t.columns[i].name); !slices.Contains(t.key, i) {
			updates = append(updates, name+" = excluded."+name)
		}
	}
	action := "NOTHING"
	if len(updates) > 0 {
		action = "UPDATE SET " + strings.Join(updates, ", ")
	}
	return fmt.Sprintf("%s ON CONFLICT (%s) DO %s", insert, t.names(t.key), action)
}

func (t *table) deleteStatement() string {
	return fmt.Sprintf("DELETE FROM %s WHERE (%s) IN (%s)", t.name, t.names(t.key), t.selectArrays(t.key))
}

// selectArrays returns a query that turns the parameters of sendArrays into typed rows.
func (t *table) selectArrays(columns []int) string {
	var casts, params []string
	for n, i := range columns {
		casts = append(casts, "batch."+postgres.Quote(t.columns[i].name)+"::"+t.columns[i].cast)
		params = append(params, fmt.Sprintf("$%d::text[]", n+1))
	}
	return fmt.Sprintf("SELECT %s FROM unnest(%s) AS batch(%s)", strings.Join(casts, ", "), strings.Join(params, ", "), t.names(columns))
}

// names returns a list of columns in SQL.
func (t *table) names(columns []int) string {
	names := make([]string, len(columns))
	for n, i := range columns {
		names[n] = postgres.Quote(t.columns[i].name)
	}
	return strings.Join(names, ", ")
}
