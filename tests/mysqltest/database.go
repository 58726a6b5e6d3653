package mysqltest

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/weirstream/weir/tests/postgrestest"
)

// Database is the address of a database. Its methods act as root, in UTC.
type Database struct {
	t          testing.TB
	Flavor     Flavor
	Port, Name string
}

// URL returns the URL for root.
func (d Database) URL() string { return d.URLFor("root") }

// URLFor returns the URL for USER:PASSWORD.
func (d Database) URLFor(login string) string {
	return fmt.Sprintf("mysql://%s@127.0.0.1:%s/%s?sslMode=DISABLED", login, d.Port, d.Name)
}

func (d Database) open() *sql.DB {
	config := mysql.NewConfig()
	config.User, config.Addr, config.DBName = "root", "127.0.0.1:"+d.Port, d.Name
	config.MultiStatements = true
	config.Logger = &mysql.NopLogger{}
	config.Params = map[string]string{"time_zone": "'+00:00'", "autocommit": "1"}
	connector, err := mysql.NewConnector(config)
	check(d.t, err)
	return sql.OpenDB(connector)
}

// Connect returns a session that ends with the test, or when it is closed.
func (d Database) Connect() *sql.Conn {
	d.t.Helper()
	pool := d.open()
	pool.SetMaxIdleConns(0) // so that Close ends the session, instead of returning it to the pool
	d.t.Cleanup(func() { pool.Close() })
	c, err := pool.Conn(d.t.Context())
	check(d.t, err)
	d.t.Cleanup(func() { c.Close() })
	return c
}

// Query runs statements in one session, each in its own transaction. It returns their rows, with |
// between the columns and NULL for null.
func (d Database) Query(statements string) []string {
	d.t.Helper()
	rows, err := d.try(statements)
	check(d.t, err)
	return rows
}

// try is Query, but returns an error instead of failing the test.
func (d Database) try(statements string) (lines []string, _ error) {
	pool := d.open()
	defer pool.Close()
	rows, err := pool.QueryContext(d.t.Context(), statements)
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	for more := true; more; more = rows.NextResultSet() {
		for rows.Next() {
			line, err := readLine(rows)
			if err != nil {
				return nil, err
			}
			lines = append(lines, line)
		}
	}
	return lines, rows.Err()
}

// readLine returns the current row as a line in the format of Query.
func readLine(rows *sql.Rows) (string, error) {
	names, err := rows.Columns()
	if err != nil {
		return "", err
	}
	cells := make([]any, len(names))
	for i := range cells {
		cells[i] = new(sql.NullString)
	}
	err = rows.Scan(cells...)

	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = "NULL"
		if value := cell.(*sql.NullString); value.Valid {
			texts[i] = value.String
		}
	}
	return strings.Join(texts, "|"), err
}

// Await waits until a query returns the rows of want, in any order.
func (d Database) Await(query string, want ...string) {
	d.t.Helper()
	postgrestest.AwaitRows(d.t, d.try, query, want)
}

// KillConnections ends all sessions in the database, and returns their number.
func (d Database) KillConnections() (killed int) {
	d.t.Helper()
	const others = "SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()"
	for _, id := range d.Query(others) {
		if _, err := d.try("KILL " + id); err == nil { // the session may have ended
			killed++
		}
	}
	return killed
}
