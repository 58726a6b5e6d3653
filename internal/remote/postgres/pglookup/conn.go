package pglookup

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
)

// conn is a connection with the statement for the table as it was then.
type conn struct {
	pg  *pgconn.PgConn
	sql statement
	// expiry closes the connection while it is idle.
	expiry *time.Timer
}

func dial(ctx context.Context, o *Options) (*pgconn.PgConn, error) {
	pg, err := pgdial.Connect(ctx, o.URL, o.Timeout, func(config *pgconn.Config) {
		// The zone decides which key equals a timestamp without a zone.
		maps.DeleteFunc(config.RuntimeParams, func(name, _ string) bool { return strings.EqualFold(name, "TimeZone") })
		config.RuntimeParams["TimeZone"] = "UTC"
	})
	if err != nil {
		return nil, err
	}
	pg.Frontend().SetMaxBodyLen(maxBytes)
	return pg, nil
}

func connect(ctx context.Context, o *Options) (*conn, error) {
	pg, err := dial(ctx, o)
	if err != nil {
		return nil, err
	}

	c := &conn{pg: pg}
	columns, err := readCatalog(ctx, pg, o.Name)
	if err == nil {
		c.sql, err = columns.statement(o)
	}
	if err != nil {
		pgdial.Close(pg)
		return nil, err
	}
	return c, nil
}

// find gives a key no rows if its column cannot hold it, as with an unknown label of an enum.
func (c *conn) find(ctx context.Context, keys []Key) ([][]Row, error) {
	rows, err := c.query(ctx, keys)
	if !mayBeOfKey(err) {
		return rows, err
	}

	valid, err := c.appendValid(ctx, nil, keys)
	if err != nil {
		return nil, err
	}
	return c.query(ctx, valid)
}

// appendValid appends keys to dst, with nil in place of those that the server cannot parse.
func (c *conn) appendValid(ctx context.Context, dst, keys []Key) ([]Key, error) {
	_, err := c.pg.ExecParams(ctx, c.sql.parse, c.sql.parameters(keys), nil, nil, nil).Close()
	switch {
	case !mayBeOfKey(err), len(keys) == 0:
		return append(dst, keys...), err
	case len(keys) == 1:
		return append(dst, nil), nil
	}

	half := len(keys) / 2
	if dst, err = c.appendValid(ctx, dst, keys[:half]); err != nil {
		return nil, err
	}
	return c.appendValid(ctx, dst, keys[half:])
}

// cellOverhead is the memory of a value besides its text.
const cellOverhead = 24

// query leaves the connection unusable after an error that is not the server's.
func (c *conn) query(ctx context.Context, keys []Key) ([][]Row, error) {
	rows := make([][]Row, len(keys))
	result := c.pg.ExecParams(ctx, c.sql.find, c.sql.parameters(keys), nil, nil, nil)

	for count, size := 1, 0; result.NextRow(); count++ {
		values := result.Values()
		position, err := strconv.Atoi(string(values[0]))
		if err != nil || position < 1 || position > len(keys) {
			return nil, errors.New("the server has returned a row for an unknown key")
		}

		row := make(Row, len(values)-1)
		for i, value := range values[1:] {
			row[i] = bytes.Clone(value)
			size += len(value) + cellOverhead
		}
		if count > maxRows || size > maxBytes {
			return nil, ErrTooLarge
		}
		rows[position-1] = append(rows[position-1], row)
	}

	_, err := result.Close()
	if errors.As(err, new(*pgproto3.ExceededMaxBodyLenErr)) {
		return nil, ErrTooLarge
	}
	return rows, err
}

// parameters returns an array in text form for each part of the keys. A nil key is NULL in each.
func (s *statement) parameters(keys []Key) (arrays [][]byte) {
	for i, typeName := range s.keyTypes {
		array := []byte{'{'}
		for _, key := range keys {
			if text, ok := key.part(i, typeName); ok {
				array = appendElement(array, text)
			} else {
				array = append(array, "NULL"...)
			}
			array = append(array, ',')
		}
		arrays = append(arrays, append(bytes.TrimSuffix(array, []byte(",")), '}'))
	}
	return arrays
}

var uuidText = regexp.MustCompile(`^\{?([[:xdigit:]]{4}-?){8}\}?$`)

// part returns the input text of a part. It reports false for the common texts that the type cannot
// hold, which spares the search of appendValid.
func (k Key) part(i int, typeName string) (text []byte, ok bool) {
	switch {
	case k == nil:
		return nil, false
	case typeName == "uuid":
		return k[i], uuidText.Match(k[i])
	case typeName == "bytea":
		decoded, err := base64.StdEncoding.AppendDecode(nil, k[i])
		return fmt.Appendf(nil, `\x%x`, decoded), err == nil
	}
	return k[i], utf8.Valid(k[i]) && bytes.IndexByte(k[i], 0) < 0
}

func appendElement(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
