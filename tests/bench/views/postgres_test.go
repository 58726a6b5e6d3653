//go:build bench

package views

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/tests/postgrestest"
)

// postgres gets the changes directly, so no consumer of the topic counts against it.
type postgres struct {
	rows     table
	database postgrestest.Database
	writer   *pgconn.PgConn
}

func startPostgres(t *testing.T, rows table) *postgres {
	t.Setenv("WEIR_POSTGRES_BUFFERS", "384MB")
	p := &postgres{rows: rows, database: postgrestest.Start(t).Create(t)}
	p.writer = p.database.Connect()

	began := time.Now()
	p.exec(t, `CREATE TABLE orders (id text COLLATE "C", customer text COLLATE "C", placed bigint, cents bigint)`)
	var text []byte
	for n := range int(rows) {
		text = rows.appendRow(text, "%s\t%s\t%d\t%d\n", n)
		if len(text) > 1<<22 || n == int(rows)-1 {
			_, err := p.writer.CopyFrom(t.Context(), bytes.NewReader(text), "COPY orders FROM STDIN")
			must(t, err)
			text = text[:0]
		}
	}
	p.exec(t, "ALTER TABLE orders ADD PRIMARY KEY (id); CREATE INDEX ON orders (customer, placed)")
	p.exec(t, "VACUUM ANALYZE orders")
	t.Logf("loaded %d rows in %v", rows, time.Since(began).Round(time.Second))
	return p
}

func (p *postgres) exec(t *testing.T, statements string) {
	must(t, p.writer.Exec(t.Context(), statements).Close())
}

func (p *postgres) change(numbers []int) error {
	ids := make([]string, len(numbers))
	for i, n := range numbers {
		ids[i] = idOf(n)
	}
	update := "UPDATE orders SET cents = random() * 100000 WHERE id = ANY ('{" + strings.Join(ids, ",") + "}')"
	return p.writer.Exec(context.Background(), update).Close()
}

// pids omits the processes that may end at any time.
func (p *postgres) pids(t *testing.T) (all []int) {
	const query = "SELECT pid FROM pg_stat_activity WHERE backend_type NOT LIKE '%worker'"
	result := p.writer.ExecParams(t.Context(), query, nil, nil, nil, nil).Read()
	must(t, result.Err)
	for _, row := range result.Rows {
		pid, err := strconv.Atoi(string(row[0]))
		must(t, err)
		all = append(all, pid)
	}
	return all
}

func (p *postgres) connect(t *testing.T) reader {
	c := sqlReader{rows: p.rows, conn: p.database.Connect()}
	for name, query := range map[string]string{
		"get":  "SELECT * FROM orders WHERE id = $1",
		"list": "SELECT * FROM orders WHERE customer = $1 ORDER BY placed LIMIT 100",
	} {
		_, err := c.conn.Prepare(t.Context(), name, query, nil)
		must(t, err)
	}
	return c
}

type sqlReader struct {
	rows table
	conn *pgconn.PgConn
}

func (c sqlReader) get(n int) error { return c.expect("get", idOf(n), 1) }

func (c sqlReader) list(n int) error { return c.expect("list", c.rows.customerOf(n), rowsPerCustomer) }

func (c sqlReader) expect(statement, argument string, rows int) error {
	result := c.conn.ExecPrepared(context.Background(), statement, [][]byte{[]byte(argument)}, nil, nil).Read()
	if result.Err == nil && len(result.Rows) != rows {
		return fmt.Errorf("%s %s: %d rows, want %d", statement, argument, len(result.Rows), rows)
	}
	return result.Err
}
