package sqlsink

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres"
)

// This file writes a batch to PostgreSQL. A table without a key gets its rows by COPY where that is
// possible. A table with a key gets upserts and deletes, each of which takes many rows as one array
// for each column.

// Constants of PostgreSQL's protocol.
const (
	binaryFormat = 1
	textOID      = 25
	nullLength   = math.MaxUint32
)

func (c *pgSession) writeRows(ctx context.Context, t *table) error {
	return ofRows(c.writeRuns(ctx, t))
}

// writeRuns writes the runs of the batch in order. A run is a sequence of changes that write the
// same columns. A COPY is executed immediately. All other statements are queued in a pipeline,
// which sends them without waiting for each response.
func (c *pgSession) writeRuns(ctx context.Context, t *table) error {
	if err := useWholeKeys(ctx, c, t); err != nil {
		return err
	}

	p := &pipeline{conn: c}
	for _, r := range c.batch.runs {
		var err error
		switch {
		case t.own != nil:
			err = c.runStatement(ctx, t, r.changes)
		case t.target.KeepsRows:
			err = c.writeNew(ctx, t, r)
		case r.guarded:
			if err = p.flush(ctx); err == nil {
				err = c.deleteGuarded(ctx, t, r.changes)
			}
		case c.batch.replaces:
			err = p.add(ctx, t.replaceStatement(r.columns), r.changes)
		case len(t.key) > 0:
			err = queueChanges(ctx, p, t, r)
		case t.rowSecurity: // which COPY does not support
			err = p.add(ctx, t.insertStatement(r.columns), r.changes)
		default:
			c.wire = c.batch.appendCopyData(c.wire[:0], r)
			sql := fmt.Sprintf("COPY %s (%s) FROM STDIN", t.name, t.names(r.columns))
			_, err = c.pg.CopyFrom(ctx, bytes.NewReader(c.wire), sql)
		}
		if err != nil {
			return err
		}
	}
	return p.flush(ctx)
}

// queueChanges adds the upserts and deletes of a run to p. If the run writes an identity column, a
// check follows each upsert. Every change is then written, and not only the last of each key, so
// that each is checked.
func queueChanges(ctx context.Context, p *pipeline, t *table, r run) error {
	deleting := []statement{t.deleteStatement(p.conn.batch.removal(t))}
	upserting := []statement{t.insertStatement(r.columns)}
	grouping := t.grouping
	if check, needed := t.identityCheck(r.columns); needed && t.target.Upserts() {
		upserting = append(upserting, check)
		grouping = max(grouping, inOrder)
	}

	for group := range p.conn.batch.groups(t, grouping, r.changes) {
		statements := upserting
		if group[0].tombstone {
			statements = deleting
		}
		for _, s := range statements {
			if err := p.add(ctx, s, group); err != nil {
				return err
			}
		}
	}
	return nil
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

// statement is SQL with one parameter for each of columns, in two forms. The form for one row takes
// texts, and the server can reuse its plan. The form for many rows takes arrays of texts.
type statement struct {
	columns   []int
	one, many string
}

// statement puts a query that turns the parameters into typed rows between before and after.
func (t *table) statement(columns []int, before, after string) statement {
	var values, casts, arrays []string
	for n, i := range columns {
		c := &t.columns[i]
		values = append(values, fmt.Sprintf("$%d::text::%s", n+1, c.cast))
		casts = append(casts, "batch."+postgres.Quote(c.name)+"::"+c.cast)
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", n+1))
	}

	return statement{
		columns: columns,
		one:     before + "SELECT " + strings.Join(values, ", ") + after,
		many: fmt.Sprintf("%sSELECT %s FROM unnest(%s) AS batch(%s)%s",
			before, strings.Join(casts, ", "), strings.Join(arrays, ", "), t.names(columns), after),
	}
}

// insertInto begins an INSERT, up to its rows.
func (t *table) insertInto(columns []int) string {
	return fmt.Sprintf("INSERT INTO %s AS target (%s) OVERRIDING SYSTEM VALUE ", t.name, t.names(columns))
}

// insertStatement returns an upsert if the sink has a key. If a key column can treat different
// texts as equal, as citext does, the upsert stores the record's text. It never updates a column
// that is GENERATED ALWAYS AS IDENTITY, which the server forbids; see identityCheck.
func (t *table) insertStatement(columns []int) statement {
	insert := t.insertInto(columns)
	switch {
	case len(t.key) == 0:
		return t.statement(columns, insert, "")
	case t.target.KeepsRows: // only to check the key's index; see writeNew
		return t.statement(columns, insert, t.keepingKey())
	case t.target.Update != nil:
		return t.statement(columns, insert, pgUpdate(t))
	}

	var updates []string
	for _, i := range columns {
		if c := &t.columns[i]; (c.mergesTexts || !slices.Contains(t.key, i)) && !c.fixedIdentity {
			name := postgres.Quote(c.name)
			updates = append(updates, name+" = excluded."+name)
		}
	}

	action := "NOTHING"
	if len(updates) > 0 {
		action = "UPDATE SET " + strings.Join(updates, ", ")
	}
	return t.statement(columns, insert, fmt.Sprintf(" ON CONFLICT (%s) DO %s", t.names(t.key), action))
}

// deleteStatement returns the statement for tombstones, by adding a WHERE clause to removal. That
// is a DELETE, or an UPDATE if the batch only loosens rows (batch.assignment). If a key column
// can treat different texts as equal, as citext does, the clause also compares it byte by byte.
// Otherwise a tombstone of ann would delete the row of Ann.
func (t *table) deleteStatement(removal string) statement {
	compared := t.names(t.key)
	for _, i := range t.key {
		if c := &t.columns[i]; c.mergesTexts {
			compared += ", " + postgres.Quote(c.name) + `::text COLLATE "C"`
		}
	}
	return t.statement(t.key, fmt.Sprintf("%s WHERE (%s) IN (SELECT %[2]s FROM (", removal, compared),
		") AS wanted("+t.names(t.key)+"))")
}

// replaceStatement deletes rows and inserts them again in one statement. It serves changes that
// block each other, such as two rows that swap a unique value; see tangle.replace. A foreign key
// with NO ACTION is checked only at the end of the statement, when the rows are back. The count in
// the last line makes the server finish the DELETE before it inserts.
func (t *table) replaceStatement(columns []int) statement {
	return t.statement(columns, fmt.Sprintf("WITH weir_wanted(%s) AS (", t.names(columns)), fmt.Sprintf(`),
		weir_gone AS (DELETE FROM %s WHERE (%s) IN (SELECT %[2]s FROM weir_wanted) RETURNING 1)
		INSERT INTO %[1]s (%[3]s) OVERRIDING SYSTEM VALUE
		SELECT * FROM weir_wanted WHERE (SELECT count(*) FROM weir_gone) >= 0`,
		t.name, t.names(t.key), t.names(columns)))
}

// identityCheck returns a query that finds a row whose identity column differs from its record. An
// upsert cannot update such a column, and would silently keep the old value. needed is false if
// written has no such column outside the key.
func (t *table) identityCheck(written []int) (_ statement, needed bool) {
	columns := slices.Clone(t.key)
	var differences []string
	for _, i := range written {
		if c := &t.columns[i]; c.fixedIdentity && !slices.Contains(t.key, i) {
			columns = append(columns, i)
			differences = append(differences, fmt.Sprintf("target.%s <> wanted.%[1]s", postgres.Quote(c.name)))
		}
	}
	if differences == nil {
		return statement{}, false
	}

	join := fmt.Sprintf(") AS wanted(%s) JOIN %s AS target USING (%s) WHERE %s",
		t.names(columns), t.name, t.names(t.key), strings.Join(differences, " OR "))
	return t.statement(columns, "SELECT 1 FROM (", join), true
}

// useWholeKeys redirects the changes of c.batch to rows that are stored under the whole JSON text
// of their key; see wholeKey. It locks those rows, so that an administrator can convert the keys
// while the job runs.
func useWholeKeys(ctx context.Context, c *pgSession, t *table) error {
	b := c.batch
	if len(b.wholeKeys) == 0 {
		return nil
	}

	texts := make([]string, len(b.wholeKeys))
	for i, k := range b.wholeKeys {
		texts[i] = string(b.textOf(k.text))
	}
	list, err := json.Marshal(texts)
	if err != nil {
		return err
	}

	column := &t.columns[t.key[0]]
	find := fmt.Sprintf(`SELECT k.n - 1 FROM json_array_elements_text($1::json) WITH ORDINALITY AS k(whole, n)
		JOIN %s AS t ON t.%s = k.whole::%s FOR KEY SHARE OF t`, t.name, postgres.Quote(column.name), column.cast)
	rows, err := c.query(ctx, find, string(list))
	if err != nil {
		return err
	}

	for _, r := range rows {
		i, _ := strconv.Atoi(r[0]) // an ordinality
		b.cells[b.wholeKeys[i].cell] = b.wholeKeys[i].text
	}
	b.usedWholeKeys = len(rows) > 0
	return nil
}

func (c *pgSession) writeRejects(ctx context.Context, t *table, topic string, partition int32) error {
	var inserts pgconn.Batch
	// The parameters at the indexes 5 and 6 are the record's key and value, which are raw bytes.
	sql, formats := t.rejectStatement(), []int16{5: binaryFormat, 6: binaryFormat}
	for _, r := range c.batch.rejected {
		inserts.ExecParams(sql, [][]byte{
			[]byte(t.name.Table), []byte(topic), strconv.AppendInt(nil, int64(partition), 10),
			strconv.AppendInt(nil, r.record.Offset, 10), []byte(r.cause.Error()), r.record.Key, r.record.Value,
		}, nil, formats, nil)
	}
	return ofRows(c.pg.ExecBatch(ctx, &inserts).Close())
}
