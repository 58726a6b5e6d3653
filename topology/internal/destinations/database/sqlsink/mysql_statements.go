package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// This file writes a batch to MySQL, in prepared statements that each take many rows.

const (
	// myInsertRows and myDeleteRows limit the rows of a statement. A DELETE tests each row against each key.
	myInsertRows, myDeleteRows = 2048, 64
	// myMaxParameters limits the memory of a prepared statement in the server. The protocol allows 65,535.
	myMaxParameters = 16384
	// myPacketBytes and myParameterBytes are upper bounds for the protocol's overhead in a request and
	// in each parameter.
	myPacketBytes, myParameterBytes = 64, 12
)

// myStatement is a statement that repeats a part for each row.
type myStatement struct {
	before, row, separator, after string
	// own is SQL of the user, which follows after. Its double quotes may enclose strings, and must stay.
	own string
	// columns has the column of each parameter in row.
	columns []int
	maxRows int
}

func (s myStatement) text(rows int) string {
	return s.before + strings.Repeat(s.row+s.separator, rows-1) + s.row + s.after
}

// myInsert returns the statement that inserts the given columns. For a sink that upserts, it also
// updates. keyGuard makes that fail if the conflict is with the row of another key.
func myInsert(t *table, columns []int) myStatement {
	s := myStatement{
		before: fmt.Sprintf("INSERT INTO %s (%s) VALUES ", t.name, t.names(columns)),
		row:    "(" + strings.TrimSuffix(strings.Repeat("?,", len(columns)), ",") + ")",

		separator: ",", columns: columns, maxRows: myInsertRows,
	}
	if t.target.Update != nil {
		s.after, s.own = " ON DUPLICATE KEY UPDATE "+keyGuard(t), myUpdate(t)
	}
	if !t.target.Upserts() {
		return s
	}

	updates := []string{keyGuard(t)}
	for _, i := range columns {
		if !slices.Contains(t.key, i) {
			updates = append(updates, fmt.Sprintf("%s = VALUES(%[1]s)", sqltable.Quote(t.columns[i].name)))
		}
	}
	s.after = " ON DUPLICATE KEY UPDATE " + strings.Join(updates, ", ")
	return s
}

// myDelete adds the WHERE clause for the keys to removal, which is a DELETE, or an UPDATE that
// loosens rows. It compares a text twice. The comparison by its collation can use the index. The
// one by its bytes protects other keys that the collation takes for equal, such as 'a' and 'A'.
func myDelete(t *table, removal string) myStatement {
	s := myStatement{before: removal + " WHERE ", separator: " OR ", maxRows: myDeleteRows}
	var same []string
	for _, i := range t.key {
		c := &t.columns[i]
		same, s.columns = append(same, myEquals(c)), append(s.columns, i)
		if myCodecOf(c).collation != "" {
			same = append(same, "CAST(CONVERT("+sqltable.Quote(c.name)+" USING utf8mb4) AS BINARY) = CAST(? AS BINARY)")
			s.columns = append(s.columns, i)
		}
	}
	s.row = strings.Join(same, " AND ")
	return s
}

// myEquals returns the condition that a column equals a parameter.
func myEquals(c *column) string {
	if c.class == numericClass { // a decimal and a text would be compared as doubles
		return fmt.Sprintf("%s = CAST(? AS DECIMAL(65, %d))", sqltable.Quote(c.name), c.scale)
	}
	return sqltable.Quote(c.name) + " = ?"
}

// writeRows implements batchWriter. It waits for the result of each statement, because a deadlock
// ends the transaction, and a statement that was sent after it would commit alone.
func (c *mySession) writeRows(ctx context.Context, t *table) error {
	// With replaces, the batch has upserts whose rows must be deleted first. With returns, it has
	// only tombstones of rows that a later batch of this transaction inserts again.
	if c.batch.replaces || c.batch.returns {
		if err := c.deleteReplaced(ctx, t); err != nil || c.batch.returns {
			return ofMyRows(t, err)
		}
	}

	deleting := myDelete(t, c.batch.removal(t))
	for _, r := range c.batch.runs {
		var err error
		switch {
		case t.own != nil:
			err = c.apply(ctx, t, myStatement{own: t.own.sql, columns: t.own.parameters, maxRows: 1}, r.changes)
		case t.target.KeepsRows:
			err = c.writeNew(ctx, t, r)
		case r.guarded:
			err = c.deleteGuarded(ctx, t, r.changes)
		default:
			err = c.writeRun(ctx, t, r, deleting)
		}
		if err != nil {
			return ofMyRows(t, err)
		}
	}
	return nil
}

// writeRun applies the inserts or upserts of a run, and its tombstones with the statement deleting.
func (c *mySession) writeRun(ctx context.Context, t *table, r run, deleting myStatement) error {
	inserting := myInsert(t, r.columns)
	groups := slices.Values([][]change{r.changes})
	if len(t.key) > 0 {
		groups = c.batch.groups(t, t.grouping, r.changes)
	}

	for group := range groups {
		s := inserting
		if group[0].tombstone {
			s = deleting
		}
		if err := c.apply(ctx, t, s, group); err != nil {
			return err
		}
	}
	return nil
}

// deleteReplaced deletes the rows of the batch, which the same transaction will insert again. If
// all foreign keys to the table refer to its key, the new rows bring back each value that the
// children need. The checks of foreign keys are then suspended, so that the delete neither fails
// nor cascades.
func (c *mySession) deleteReplaced(ctx context.Context, t *table) error {
	onlyByKey, err := c.isReferencedOnlyByKey(ctx, t)
	if err == nil && onlyByKey {
		defer c.release(ctx, "SET foreign_key_checks = 1")
		err = c.exec(ctx, "SET foreign_key_checks = 0")
	}

	for i := 0; i < len(c.batch.runs) && err == nil; i++ {
		err = c.apply(ctx, t, myDelete(t, "DELETE FROM "+t.name.String()), c.batch.runs[i].changes)
	}
	return err
}

// isReferencedOnlyByKey reports whether all foreign keys to t refer only to its key columns. It
// remembers its last result, because the query is slower than a delete.
func (c *mySession) isReferencedOnlyByKey(ctx context.Context, t *table) (bool, error) {
	if c.inspected != t {
		referenced, err := c.about(ctx, t, myReferencedQuery)
		if err != nil {
			return false, err
		}
		isOutsideKey := func(r []string) bool {
			return !slices.ContainsFunc(t.key, func(i int) bool { return t.columns[i].name == r[0] })
		}
		c.inspected, c.onlyByKey = t, !slices.ContainsFunc(referenced, isOutsideKey)
	}
	return c.onlyByKey, nil
}

// apply runs s for all changes, in as many requests as the limits need.
func (c *mySession) apply(ctx context.Context, t *table, s myStatement, changes []change) error {
	for rest := changes; len(rest) > 0; {
		n := c.fittingRows(s, rest)
		if n == 0 {
			return errTooLarge
		}

		args, err := c.parameters(t, s.columns, rest[:n])
		if err != nil {
			return err
		}
		prepared, err := c.prepareWith(ctx, s.text(n), s.own)
		if err != nil {
			return err
		}
		_, err = prepared.ExecContext(ctx, args...)
		if err := c.ended(err); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// parameters returns the values of the changes in the given columns, row after row.
func (c *mySession) parameters(t *table, columns []int, changes []change) ([]any, error) {
	args := make([]any, 0, len(columns)*len(changes))
	for _, next := range changes {
		for _, i := range columns {
			arg, err := c.parameter(t, &t.columns[i], c.batch.cells[next.row+i])
			if err != nil {
				return nil, t.columns[i].describe(err)
			}
			args = append(args, arg)
		}
	}
	return args, nil
}

// fittingRows returns how many of the first changes go into one request. That is 0 or a power of
// two, so that a few prepared statements serve all batches.
func (c *mySession) fittingRows(s myStatement, changes []change) (rows int) {
	size := myPacketBytes + len(s.before) + len(s.after) + len(s.own)
	for n := 1; n <= min(len(changes), s.maxRows, myMaxParameters/max(len(s.columns), 1)); n++ {
		size += len(s.row) + len(s.separator)
		for _, i := range s.columns {
			size += myParameterBytes + len(c.batch.textOf(c.batch.cells[changes[n-1].row+i]))
		}
		if size > c.my.MaxPacket {
			break
		}
		if n >= 2*rows {
			rows = n
		}
	}
	return rows
}

// parameter returns a cell with the type of its column. If the number 1 were sent as text, a BIT
// column would store its character code, 49. parameter refuses a null that the server would replace:
// with the current time in a timestamp that is NOT NULL, or with a new ID in an AUTO_INCREMENT
// column of a sink with a key.
func (c *mySession) parameter(t *table, of *column, value cell) (any, error) {
	my, text := myCodecOf(of), c.batch.textOf(value)
	replacesNull := of.notNull && my.name == "timestamp" || my.autoIncrement && len(t.key) > 0
	switch {
	case value.state != hasText && replacesNull:
		return nil, errReplacedNull
	case value.state != hasText:
		return nil, nil
	case of.class == intClass:
		return parseInteger(text)
	case of.class == floatClass:
		return strconv.ParseFloat(string(text), my.floatBits())
	case my.name == "timestamp": // the cell is in UTC, but the server reads it in the session's zone
		at, err := time.Parse(myTimeLayout, string(text))
		return at.In(c.my.Zone).Format(myTimeLayout), err
	}
	return c.batch.parameter(value), nil
}

func (c *mySession) writeRejects(ctx context.Context, t *table, topic string, partition int32) error {
	for _, r := range c.batch.rejected {
		reason := strings.ToValidUTF8(r.cause.Error(), "?")
		args := []any{t.name.Table, topic, partition, r.record.Offset, reason, r.record.Key, r.record.Value}
		texts := len(t.name.Table) + len(topic) + len(reason) + len(r.record.Key) + len(r.record.Value)
		if myPacketBytes+myParameterBytes*len(args)+texts > c.my.MaxPacket {
			return errTooLarge
		}
		if _, err := c.change(ctx, t.rejectStatement(), args...); err != nil {
			return ofMyRows(t, err)
		}
	}
	return nil
}
