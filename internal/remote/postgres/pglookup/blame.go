package pglookup

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/remote/dblookup"
)

// A query can fail because of the rows of one key, as when a view divides by zero for it. The same
// error can also hit every key, which is an outage. This file tells the two apart, by testing
// whether another key works.

// A search for a working key reads the keys of sampleRows rows, and tries up to sampleKeys of them.
const sampleRows, sampleKeys = 1024, 16

// blame returns cause as a KeyError if the rows of some keys may be at fault, and unchanged for an
// outage. failed are the inputs of the failed query, and keys is the size of the whole batch. For
// several keys, a KeyError only makes the caller try fewer. For a single key, a KeyError is final:
// the lookup of that key has failed. An outage must not have that effect, so blame first checks
// that another key returns a row (isAtFault).
func (c *conn) blame(ctx context.Context, s *statement, failed []input, keys int, cause error) error {
	if len(failed) == 0 || !mayBeOfRow(cause) || keys == 1 && !c.isAtFault(ctx, s, failed[0]) {
		return cause
	}
	return dblookup.KeyError{Cause: describe(cause)}
}

// rememberHit keeps a copy of a key that had a row, without the arguments of conditions.
func (c *conn) rememberHit(in input) {
	c.lastHit = nil
	for _, part := range in.texts[:len(c.plan.byKey.parameters)] {
		c.lastHit = append(c.lastHit, bytes.Clone(part))
	}
}

// isAtFault reports whether the key in failed keeps failing while another key returns a row. It
// tries the last key that had a row, and then keys spread over a sample of the table. It may leave
// the connection unusable if it reports false.
func (c *conn) isAtFault(ctx context.Context, s *statement, failed input) bool {
	if c.lastHit != nil && c.failsBeside(ctx, s, failed, input{texts: c.lastHit}) {
		return true
	}

	others := c.otherKeys(ctx, failed)
	tries := min(len(others), sampleKeys)
	for i := range tries {
		other := input{texts: others[i*len(others)/tries]}
		if c.failsBeside(ctx, s, failed, other) {
			c.rememberHit(other)
			return true
		}
	}
	return false
}

// failsBeside reports whether failed fails again while other has a row. Both queries see one
// snapshot, so the start or the end of an outage cannot fall between them.
func (c *conn) failsBeside(ctx context.Context, s *statement, failed, other input) bool {
	if c.pg.Exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ").Close() != nil {
		return false
	}

	var again error
	if rows, err := c.query(ctx, c.plan.byKey, []input{other}); err == nil && len(rows[0]) > 0 {
		_, again = c.query(ctx, s, []input{failed})
	}

	err := c.pg.Exec(ctx, "ROLLBACK").Close()
	return err == nil && mayBeOfRow(again)
}

// otherKeys returns some keys of the table besides that of failed. If the query fails too, it returns
// those that came before the error.
func (c *conn) otherKeys(ctx context.Context, failed input) [][][]byte {
	s := c.plan.byKey
	var parts, differences []string
	for i, p := range s.parameters {
		parts = append(parts, s.key[i].sql()+"::"+p.typeName)
		differences = append(differences, fmt.Sprintf("%s <> $%d::%s", s.key[i].sql(), i+1, p.typeName))
	}

	sql := fmt.Sprintf("SELECT %s FROM %s AS t WHERE %s LIMIT %d",
		strings.Join(parts, ", "), s.catalog.table, strings.Join(differences, " OR "), sampleRows)
	return c.pg.ExecParams(ctx, sql, failed.texts[:len(parts)], nil, nil, nil).Read().Rows
}
