package pglookup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
)

// conn is a connection with its plan.
type conn struct {
	pg      *pgconn.PgConn
	options *dblookup.Options
	// plan is nil before the first use.
	plan *plan
	// lastHit has the parts of a recent key that had a row, or is nil.
	lastHit [][]byte
}

// dial connects with the time zone UTC, whatever the URL says, and limits the size of a message
// from the server.
func (d Database) dial(ctx context.Context, o *dblookup.Options) (*pgconn.PgConn, error) {
	pg, err := pgdial.Connect(ctx, d.URL, o.Timeout, func(config *pgconn.Config) {
		// The zone decides which key equals a timestamp without a zone.
		maps.DeleteFunc(config.RuntimeParams, func(name, _ string) bool { return strings.EqualFold(name, "TimeZone") })
		config.RuntimeParams["TimeZone"] = "UTC"
	})
	if err != nil {
		return nil, err
	}
	pg.Frontend().SetMaxBodyLen(dblookup.MaxBytes)
	return pg, nil
}

// Close implements dblookup.Conn.
func (c *conn) Close() { pgdial.Close(c.pg) }

// Find returns the rows of each key. It uses the first of plan.statements for which the key's parts
// and arguments are valid values of the parameters' types. A key that is invalid for all
// statements, such as an unknown label of an enum, has no rows.
func (c *conn) Find(ctx context.Context, keys []dblookup.Key) (_ []dblookup.Result, err error) {
	if c.plan == nil || time.Since(c.plan.made) > planTime {
		if c.plan, err = newPlan(ctx, c.pg, c.options); err != nil {
			return nil, err
		}
	}

	// A key in pending becomes nil once it has its result, so that the next statement skips it.
	results, pending := make([]dblookup.Result, len(keys)), slices.Clone(keys)
	for n, s := range c.plan.statements {
		var inputs []input
		for position, key := range pending {
			if texts, ok := s.textsOf(key); ok {
				inputs = append(inputs, input{position, texts})
			}
		}
		// The first statement runs even without keys, so that a table that cannot be read is
		// noticed.
		if n > 0 && inputs == nil {
			break
		}

		valid, rows, err := c.queryValid(ctx, s, inputs)
		if err != nil {
			return nil, c.blame(ctx, s, inputs, len(keys), err)
		}
		for i, in := range valid {
			results[in.position] = dblookup.Result{Rows: rows[i], Decided: s.decided}
			pending[in.position] = nil
		}
		if i := slices.IndexFunc(rows, func(found []dblookup.Row) bool { return len(found) > 0 }); i >= 0 {
			c.rememberHit(valid[i])
		}
	}
	return results, nil
}

// queryValid returns the inputs that the server can parse, and their rows. One text that its type
// cannot hold fails the whole query. After an error that may have this cause (mayBeOfKey),
// queryValid finds those inputs and repeats the query without them. If all inputs are valid, the
// error had another cause and is returned.
func (c *conn) queryValid(ctx context.Context, s *statement, inputs []input) ([]input, [][]dblookup.Row, error) {
	rows, cause := c.query(ctx, s, inputs)
	if !mayBeOfKey(cause) {
		return inputs, rows, cause
	}

	valid, err := c.appendValid(ctx, s, nil, inputs)
	if err != nil || len(valid) == len(inputs) {
		return nil, nil, cmp.Or(err, cause)
	}
	rows, err = c.query(ctx, s, valid)
	return valid, rows, err
}

// appendValid appends the inputs that the server can parse to dst. It sends only the parameters, in
// a query that reads no table, and halves the inputs while that fails.
func (c *conn) appendValid(ctx context.Context, s *statement, dst, inputs []input) ([]input, error) {
	_, err := c.pg.ExecParams(ctx, "SELECT FROM "+s.keys()+" LIMIT 0", s.arrays(inputs), nil, nil, nil).Close()
	switch {
	case !mayBeOfKey(err), len(inputs) == 0:
		return append(dst, inputs...), err
	case len(inputs) == 1:
		return dst, nil
	}

	half := len(inputs) / 2
	if dst, err = c.appendValid(ctx, s, dst, inputs[:half]); err != nil {
		return nil, err
	}
	return c.appendValid(ctx, s, dst, inputs[half:])
}

// query runs s and returns the rows of each input. It leaves the connection unusable after an error
// that is not the server's.
func (c *conn) query(ctx context.Context, s *statement, inputs []input) ([][]dblookup.Row, error) {
	sql, err := c.plan.form(ctx, c.pg, s, inputs)
	if err != nil {
		return nil, err
	}

	result := c.pg.ExecParams(ctx, sql, s.arrays(inputs), nil, nil, nil)
	if s.isOutdated(result.FieldDescriptions()) {
		return nil, dblookup.ErrTypeChanged
	}

	rows := make([][]dblookup.Row, len(inputs))
	var size dblookup.Size
	for result.NextRow() {
		values := result.Values()
		// The first value of a row is the position of its key among the inputs, from 1.
		position, err := strconv.Atoi(string(values[0]))
		if err != nil || position < 1 || position > len(inputs) {
			return nil, dblookup.ErrUnknownKey
		}

		row := make(dblookup.Row, len(s.columns))
		for i, value := range values[1 : 1+len(row)] {
			row[i] = bytes.Clone(value)
		}
		if err := size.Add(row); err != nil {
			return nil, err
		}
		rows[position-1] = append(rows[position-1], row)
	}

	_, err = result.Close()
	if errors.As(err, new(*pgproto3.ExceededMaxBodyLenErr)) {
		return nil, dblookup.ErrTooLarge
	}
	return rows, err
}
