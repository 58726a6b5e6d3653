// Package pgdial opens and closes the connections to PostgreSQL, for sinks and for lookups.
package pgdial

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
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/printable"
)

const (
	// closeWait limits the time for the last message of a connection.
	closeWait = time.Second
	// maxMessageBytes limits a message of the server or the driver.
	maxMessageBytes = 1024
)

// Connect opens a connection for work that may take timeout. adjust completes the settings. Connect
// parses the URL each time, so that a changed password file or certificate applies. Its errors have
// no secret.
func Connect(
	ctx context.Context, url postgres.URL, timeout time.Duration, adjust func(*pgconn.Config),
) (*pgconn.PgConn, error) {
	if url.Reveal() == "" { // the driver would connect to a default server
		return nil, errors.New("postgres.url is missing, because the pipeline was compiled without its secrets")
	}

	config, err := pgconn.ParseConfig(url.Reveal())
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("postgres.url names a file that cannot be read: %w", file)
	} else if err != nil { // its text may quote the password
		return nil, errors.New("postgres.url is invalid; " +
			"check its port, its parameters, its certificates and the PG variables")
	}

	config.RuntimeParams["client_encoding"] = "UTF8"
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "weir")
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, timeout/3) // leaves time for the next host
	adjust(config)

	pg, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		// The driver's error holds the password in a field, and has a line for each address.
		return nil, errors.New(Shorten(strings.Join(strings.Fields(err.Error()), " ")))
	}
	return pg, nil
}

// Close ends a connection within a second.
func Close(pg *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = pg.Close(ctx) // the socket is closed in any case
}

// Shorten makes a message of the server or the driver fit for a log.
func Shorten(text string) string { return printable.Text(clip.Middle(text, maxMessageBytes)) }

// Query runs one statement and returns its rows as text. NULL is "".
func Query(ctx context.Context, pg *pgconn.PgConn, sql string, args ...any) (rows [][]string, err error) {
	params := make([][]byte, len(args))
	for i, a := range args {
		params[i] = fmt.Append([]byte{}, a)
	}

	result := pg.ExecParams(ctx, sql, params, nil, nil, nil)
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
