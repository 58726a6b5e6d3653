// Package pgdial opens and closes the connections to PostgreSQL, for sinks and for lookups.
package pgdial

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/printable"
)

const (
	// closeWait limits the time for sending the Terminate message when a connection is closed.
	closeWait = time.Second
	// maxMessageBytes limits a message of the server or the driver.
	maxMessageBytes = 1024
)

// Connect opens a connection. timeout is the time that the caller has for its work. By default,
// each host of the URL gets a third of it to answer. If the URL has a loginTimeout, the shorter of
// that and timeout is divided evenly among the hosts instead. A connect_timeout in the URL sets the
// time per host directly. adjust may change the settings before they are used.
//
// Connect parses the URL each time, so that a changed password file or certificate applies. Its
// errors have no secret.
func Connect(
	ctx context.Context, url postgres.URL, timeout time.Duration, adjust func(*pgconn.Config),
) (*pgconn.PgConn, error) {
	trust := trustOf(url)
	config, err := configOf(url.With("sslmode", trust.raisedMode()))
	if err != nil {
		return nil, err
	}
	advice := trust.guard(config)

	perHost := timeout / 3 // leaves time for the next host
	if total, _ := time.ParseDuration(url.Parameter(postgres.LoginTimeout) + "s"); total > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, total)
		defer cancel()
		perHost = min(total, timeout) / time.Duration(len(attemptsByHost(config)))
	}

	config.RuntimeParams["client_encoding"] = "UTF8"
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "weir")
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, perHost)
	adjust(config)

	pg, err := connectTo(ctx, config, url.Parameter(postgres.ServerType))
	switch {
	case err == nil:
		return pg, nil
	case advice != "" && driverBrokeOff(err):
		return nil, fmt.Errorf("%w: %w; %s", postgres.ErrUnchecked, describe(err), advice)
	}
	return nil, describe(err)
}

// describe turns an error of the driver into a plain one with a single line. It does not wrap the
// driver's error, because that holds the password in a field.
func describe(err error) error {
	text := Shorten(strings.Join(strings.Fields(err.Error()), " "))
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		text += "; use a host name that the certificate has, and name its CA with sslrootcert=FILE in the URL"
	}
	return errors.New(text)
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
