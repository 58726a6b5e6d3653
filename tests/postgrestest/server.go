// Package postgrestest runs PostgreSQL, PgBouncer and a faulty network for integration tests. All
// of them listen on loopback, and end with the test.
package postgrestest

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/ports"
)

// patience limits each wait.
const patience = 2 * time.Minute

func script() string { return testrun.File("tests/postgrestest/postgres.sh") }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Serve starts a script, which must exit when its standard input is closed, so that it cannot
// outlive the test. Serve returns that input and the standard output. The script's standard error is
// shown if the test fails.
func Serve(t testing.TB, script string, args ...string) (io.Writer, *bufio.Reader) {
	t.Helper()
	var log bytes.Buffer
	cmd := exec.Command(script, args...)
	cmd.Stderr = &log
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("%s %s: %v\n%s", filepath.Base(script), args[0], err, &log)
		}
	})
	return in, bufio.NewReader(out)
}

// Server is a running PostgreSQL, with its database postgres.
type Server struct {
	Database
	// commands and replies are the standard input and output of postgres.sh.
	commands io.Writer
	replies  *bufio.Reader
}

// Start returns an empty server.
func Start(t testing.TB) *Server {
	t.Helper()
	s := &Server{Database: Database{t: t, Name: "postgres"}}
	s.commands, s.replies = Serve(t, script(), "serve")
	port, err := s.replies.ReadString('\n')
	check(t, err)
	s.Port = strings.TrimSpace(port)
	return s
}

// Crash stops PostgreSQL in immediate mode, so that its next start needs crash recovery.
func (s *Server) Crash() { s.command("crash") }

// Recover starts the server after Crash, and waits until it accepts connections.
func (s *Server) Recover() { s.command("start") }

// command sends a line to postgres.sh, and waits for the line that confirms it.
func (s *Server) command(line string) {
	fmt.Fprintln(s.commands, line)
	_, err := s.replies.ReadString('\n')
	check(s.t, err)
}

// Create returns a new, empty database that is named after the subtest t.
func (s *Server) Create(t testing.TB) Database {
	t.Helper()
	d, name := Database{t: t, Port: s.Port, Name: s.Name}, strings.ReplaceAll(filepath.Base(t.Name()), "#", "_")
	d.Query(fmt.Sprintf("CREATE DATABASE %q", name))
	d.Name = name
	return d
}

// Database is the address of a database. Its methods act as the superuser.
type Database struct {
	t          testing.TB
	Port, Name string
}

// URL returns the URL for the superuser.
func (d Database) URL() string { return d.URLFor("postgres") }

// URLFor returns the URL for USER:PASSWORD.
func (d Database) URLFor(login string) string {
	return fmt.Sprintf("postgres://%s@127.0.0.1:%s/%s?sslmode=disable", login, d.Port, d.Name)
}

// Connect returns a session that ends with the test.
func (d Database) Connect() *pgconn.PgConn {
	d.t.Helper()
	c, err := pgconn.Connect(d.t.Context(), d.URL())
	check(d.t, err)
	d.t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

// Query runs statements in one transaction. It returns their rows, with | between the columns, NULL
// for null, and times in UTC.
func (d Database) Query(statements string) []string {
	d.t.Helper()
	rows, err := d.try(d.t.Context(), statements)
	check(d.t, err)
	return rows
}

// try is Query, but returns an error instead of failing the test.
func (d Database) try(ctx context.Context, statements string) (rows []string, err error) {
	c, err := pgconn.Connect(ctx, d.URL()+"&timezone=UTC")
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close(ctx) }()
	results, err := c.Exec(ctx, statements).ReadAll()
	for _, result := range results {
		for _, row := range result.Rows {
			for i := range row {
				if row[i] == nil {
					row[i] = []byte("NULL")
				}
			}
			rows = append(rows, string(bytes.Join(row, []byte("|"))))
		}
	}
	return rows, err
}

// Await waits until a query returns the rows of want, in any order.
func (d Database) Await(query string, want ...string) {
	d.t.Helper()
	AwaitRows(d.t, func(query string) ([]string, error) { return d.try(d.t.Context(), query) }, query, want)
}

// AwaitRows is Database.Await for any kind of database. run performs the query there.
func AwaitRows(t testing.TB, run func(query string) ([]string, error), query string, want []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	sorted := slices.Sorted(slices.Values(want))
	for {
		got, err := run(query)
		slices.Sort(got)
		if err == nil && slices.Equal(got, sorted) {
			return
		}
		if sleep.For(ctx, 50*time.Millisecond) != nil {
			i := 0
			for i < min(len(got), len(sorted)) && got[i] == sorted[i] {
				i++
			}
			t.Fatalf("%s: got %d rows (%v), want %d; from the first difference on, got %q, want %q",
				query, len(got), err, len(sorted), got[i:min(i+5, len(got))], sorted[i:min(i+5, len(sorted))])
		}
	}
}

// Script runs statements with psql, each in its own transaction, and returns their rows.
func (d Database) Script(statements string) []string {
	d.t.Helper()
	out := d.client(statements, "psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "-v", "ON_ERROR_STOP=1")
	return strings.FieldsFunc(out, func(r rune) bool { return r == '\n' })
}

// Backup runs pg_dump. Calling restore drops the tables and loads the dump, in one transaction.
func (d Database) Backup() (restore func()) {
	d.t.Helper()
	dump := d.client("", "pg_dump", "--clean")
	return func() { d.Script("BEGIN;\n" + dump + "\nCOMMIT;") }
}

// client runs one of PostgreSQL's programs against d with the given standard input, and returns its
// output.
func (d Database) client(input, program string, args ...string) string {
	d.t.Helper()
	cmd := exec.Command(filepath.Join(Bin(d.t), program), append(args, d.URL())...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), os.Stderr
	out, err := cmd.Output()
	check(d.t, err)
	return string(out)
}

// Bin returns the directory of PostgreSQL's programs.
func Bin(t testing.TB) string {
	t.Helper()
	out, err := exec.Command(script(), "bin").Output()
	check(t, err)
	return strings.TrimSpace(string(out))
}

// poolerConfig configures PgBouncer, given the port of the database and its own. It resets the
// session after each transaction, so a client that relies on the state of a session fails.
const poolerConfig = `[databases]
* = host=127.0.0.1 port=%s user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
server_reset_query_always = 1
`

// Pooled returns the database behind a PgBouncer in transaction mode.
func (d Database) Pooled() Database {
	d.t.Helper()
	pooled, file := d, filepath.Join(d.t.TempDir(), "pgbouncer.ini")
	_, pooled.Port, _ = strings.Cut(ports.Free(d.t), ":")
	check(d.t, os.WriteFile(file, fmt.Appendf(nil, poolerConfig, d.Port, pooled.Port), 0o600))
	Serve(d.t, script(), "pgbouncer", file)
	pooled.Await("SELECT 1", "1")
	return pooled
}
