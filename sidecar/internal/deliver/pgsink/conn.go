package pgsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres"
)

const (
	// maxConnections is the number of connections that a sink has on one instance at most.
	maxConnections = 4
	// closeWait limits the time for the last message of a connection.
	closeWait = time.Second
)

// conn is a connection with the buffers of one transaction. One goroutine uses it at a time.
type conn struct {
	// pg is nil while there is no connection.
	pg      *pgconn.PgConn
	timeout time.Duration
	batch   batch
	// wire holds the data of a statement.
	wire []byte
}

// connect parses the URL each time, so that a changed password file or certificate applies.
func (c *conn) connect(ctx context.Context, url postgres.URL) error {
	if url.Reveal() == "" { // the driver would connect to a default server
		return errors.New("postgres.url is missing, because the pipeline was compiled without its secrets")
	}
	config, err := pgconn.ParseConfig(url.Reveal())
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("postgres.url names a file that cannot be read: %w", file)
	} else if err != nil { // its text may quote the password
		return errors.New("postgres.url is invalid; check its port, its parameters, its certificates and the PG variables")
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "weir")
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, c.timeout/3) // leaves time for the next host
	if config.ValidateConnect == nil {
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	if c.pg, err = pgconn.ConnectConfig(ctx, config); err != nil {
		// The driver's error holds the password in a field, and has a line for each address.
		return errors.New(shorten(strings.Join(strings.Fields(err.Error()), " ")))
	}
	return nil
}

func (c *conn) close() {
	if c.pg == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = c.pg.Close(ctx) // the socket is closed in any case
	c.pg = nil
}

// exec runs statements without parameters.
func (c *conn) exec(ctx context.Context, sql string) error { return c.pg.Exec(ctx, sql).Close() }

// query runs one statement and returns its rows as text. NULL is "".
func (c *conn) query(ctx context.Context, sql string, args ...any) (rows [][]string, err error) {
	params := make([][]byte, len(args))
	for i, a := range args {
		params[i] = fmt.Append([]byte{}, a)
	}
	result := c.pg.ExecParams(ctx, sql, params, nil, nil, nil)
	for result.NextRow() {
		var row []string
		for _, value := range result.Values() {
			row = append(row, string(value))
		}
		rows = append(rows, row)
	}
	_, err = result.Close()
	return rows, err
}

// transact runs the statement lock and then body in one transaction. The server gets the timeout
// too, so that it releases the locks of a client that has vanished.
func (c *conn) transact(ctx context.Context, lock string, body func() error) error {
	ms := c.timeout.Milliseconds()
	err := c.exec(ctx, fmt.Sprintf("BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = %d; "+
		"SET LOCAL idle_in_transaction_session_timeout = %d; SET LOCAL lock_timeout = %d; %s", ms, ms, ms/6, lock))
	if err == nil {
		err = body()
	}
	if err == nil {
		return ofRows(c.exec(ctx, "COMMIT"))
	}
	if c.exec(ctx, "ROLLBACK") != nil {
		_ = c.pg.Close(ctx) // ends the transaction too
	}
	return err
}
