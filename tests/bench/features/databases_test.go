//go:build bench

package features

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
)

// databaseSections has figures that include the CPU time of the server.
func databaseSections(records int) []section {
	const retry = `/*+ LOOKUP('table' = 'k', 'retry-predicate' = 'lookup_miss', 'retry-strategy' = 'fixed_delay',
		'fixed-delay' = '1s', 'max-attempts' = '3') */`
	merge := " ON CONFLICT (id) DO UPDATE SET " + assignments("EXCLUDED.%s")
	return []section{{
		unit: "record", size: records,
		rows: []row{
			{"pg_append", "COPY", 3.5, func(x trial) float64 { return x.sink(x.postgres(), "", "") }},
			{"pg_upsert", "COPY and upsert", 4, func(x trial) float64 { return x.sink(x.postgres(), primaryKey, "") }},
			// A merge of all columns does the work of an upsert.
			{"pg_merge", "COPY and upsert", 4, func(x trial) float64 { return x.sink(x.postgres(), primaryKey, merge) }},
			// The server runs the same statements, and the job adds its way through a topic.
			{"pg_statement", "prepared INSERT", 3, ownStatement},
			{"pg_lookup", "filter", 15, lookingUp("", "")},
			{"pg_lookup_cached", "filter", 4, lookingUp("", cached)},
			// Each key has a row, so nothing is retried.
			{"pg_lookup_retry", "pg_lookup", 1.5, lookingUp(retry, "")},
			{"mysql_upsert", "long INSERT", 2, func(x trial) float64 { return x.sink(x.mysql(), primaryKey, "") }},
			{"mysql_merge", "long INSERT", 2, func(x trial) float64 { return x.sink(x.mysql(), primaryKey, merge) }},
		},
		tools: map[string]measure{
			"COPY": plainCopy, "COPY and upsert": copyAndUpsert, "prepared INSERT": preparedInserts,
			"long INSERT": longInserts,
		},
	}}
}

const (
	primaryKey = ", PRIMARY KEY (id)"
	// rowsPerBatch is the number of rows that a baseline sends at once.
	rowsPerBatch = 5000
)

// assignments sets each column except the key to a value, which has a verb for the column's name.
func assignments(value string) string {
	return flatColumns[1:].join(", ", func(c column) string { return c.name + " = " + fmt.Sprintf(value, c.name) })
}

// database is a running server.
type database struct {
	url   string
	query func(statements string) []string
	meter meter
	// definition has the columns of a table of flat orders, and tableOptions follow them.
	definition, tableOptions string
}

func (x trial) postgresServer() *postgrestest.Server {
	return once(x.rig, "PostgreSQL", func() *postgrestest.Server {
		x.t.Setenv("WEIR_POSTGRES_BUFFERS", "128MB")
		return postgrestest.Start(x.owner)
	})
}

func (x trial) postgres() database {
	server := x.postgresServer()
	return database{
		url: server.URL(), query: server.Query, meter: x.pidMeter(server.Query("SELECT pg_read_file('postmaster.pid')")[0]),
		definition:   flatColumns.join(", ", func(c column) string { return c.name + " " + c.kind.postgres }),
		tableOptions: "WITH (autovacuum_enabled = false)", // a vacuum would count against a later row
	}
}

func (x trial) mysqlServer() *mysqltest.Server {
	return once(x.rig, "MySQL", func() *mysqltest.Server { return mysqltest.Start(x.owner, mysqltest.MySQL) })
}

func (x trial) mysql() database {
	server := x.mysqlServer()
	pidFile, err := os.ReadFile(server.Query("SELECT @@pid_file")[0])
	must(x.t, err)
	return database{
		url: server.URL(), query: server.Query, meter: x.pidMeter(string(pidFile)),
		definition: flatColumns.join(", ", func(c column) string { return c.name + " " + c.kind.mysql }),
	}
}

// pidMeter returns the meter of the server that has written a PID file.
func (x trial) pidMeter(content string) meter {
	pid, err := strconv.Atoi(strings.Fields(content)[0])
	must(x.t, err)
	return processMeter(pid)
}

// newTable creates an empty table of flat orders. key is primaryKey or empty.
func (x trial) newTable(db database, key string) string {
	table := x.uniqueName()
	db.query(fmt.Sprintf("CREATE TABLE %s (%s%s) %s", table, db.definition, key, db.tableOptions))
	return table
}

func (db database) options(table string) string {
	return fmt.Sprintf("'connector' = 'jdbc', 'url' = '%s', 'table-name' = '%s'", db.url, table)
}

// sink measures a job that fills a new table. clause follows its query.
func (x trial) sink(db database, key, clause string) float64 {
	table := x.newTable(db, key)
	j := job{query: flatQuery + clause, columns: flatColumns.declared(), destination: db.options(table)}
	if key != "" {
		j.columns += keyByID
	}
	return x.fill(db, table, j)
}

func (x trial) fill(db database, table string, j job) float64 {
	seconds := x.runWith(db.meter, j).seconds
	x.wantRows(db.query("SELECT COUNT(*) FROM " + table))
	return seconds
}

func ownStatement(x trial) float64 {
	db := x.postgres()
	table := x.newTable(db, primaryKey)
	parameters := flatColumns.join(", ", func(c column) string { return ":" + c.name })
	return x.fill(db, table, job{
		query: flatQuery, columns: flatColumns.declared(),
		destination: fmt.Sprintf("%s, 'weir.statement' = 'INSERT INTO %s VALUES (%s)'", db.options(table), table, parameters),
	})
}

// loadedTable returns a table of PostgreSQL with one order for each unit.
func (x trial) loadedTable() string {
	return perSize(x, "loaded table", func() string {
		table := x.newTable(x.postgres(), primaryKey)
		x.copyInto(x.postgresServer().Connect(), table, x.csvFile())
		x.postgres().query(fmt.Sprintf("CREATE INDEX ON %s (status, id); ANALYZE %[1]s", table))
		return table
	})
}

func lookingUp(hint, options string) measure {
	return func(x trial) float64 {
		db := x.postgres()
		known := createTable("known", flatColumns.declared()+keyByID, db.options(x.withSize(customers).loadedTable())+options)
		j := job{tables: x.source(allColumns.declared()) + known, query: fmt.Sprintf(lookupQuery, hint, "customer")}
		return x.runWith(db.meter, j).seconds
	}
}

func (x trial) copyInto(session *pgconn.PgConn, table, csvFile string) {
	f, err := os.Open(csvFile)
	must(x.t, err)
	defer f.Close()
	_, err = session.CopyFrom(x.t.Context(), f, "COPY "+table+" FROM STDIN (FORMAT csv, HEADER)")
	must(x.t, err)
}

func plainCopy(x trial) float64 {
	db, session, file := x.postgres(), x.postgresServer().Connect(), x.csvFile()
	table := x.newTable(db, "")
	return x.withClient(db.meter, func() { x.copyInto(session, table, file) })
}

func copyAndUpsert(x trial) float64 {
	db, session, file := x.postgres(), x.postgresServer().Connect(), x.csvFile()
	table := x.newTable(db, primaryKey)
	must(x.t, session.Exec(x.t.Context(), "CREATE TEMPORARY TABLE staged (LIKE "+table+")").Close())
	upsert := "INSERT INTO " + table + " SELECT * FROM staged ON CONFLICT (id) DO UPDATE SET " + assignments("EXCLUDED.%s")
	return x.withClient(db.meter, func() {
		x.copyInto(session, "staged", file)
		must(x.t, session.Exec(x.t.Context(), upsert).Close())
	})
}

// literals returns the values of a flat order as JSON, which MySQL also reads as SQL.
func literals(id int) (values []string) {
	d := newDraw(id)
	for _, c := range flatColumns {
		values = append(values, plainJSON(c.value(d)))
	}
	return values
}

// preparedInserts sends one statement for each row, without waiting for each response.
func preparedInserts(x trial) float64 {
	db, session := x.postgres(), x.postgresServer().Connect()
	parameters := strings.TrimPrefix(repeated(len(flatColumns)+1, ", ", "$%d"), "$0, ")
	insert := "INSERT INTO " + x.newTable(db, primaryKey) + " VALUES (" + parameters + ")"
	_, err := session.Prepare(x.t.Context(), "add", insert, nil)
	must(x.t, err)

	batches := make([]pgconn.Batch, (x.n+rowsPerBatch-1)/rowsPerBatch)
	for id := range x.n {
		var values [][]byte
		for _, literal := range literals(id) {
			values = append(values, []byte(strings.Trim(literal, `"`)))
		}
		batches[id/rowsPerBatch].ExecPrepared("add", values, nil, nil)
	}
	return x.withClient(db.meter, func() {
		for i := range batches {
			must(x.t, session.ExecBatch(x.t.Context(), &batches[i]).Close())
		}
	})
}

// longInserts sends MySQL one statement for each batch of rows.
func longInserts(x trial) float64 {
	db, session := x.mysql(), x.mysqlServer().Connect()
	table := x.newTable(db, primaryKey)
	var statements []string
	for id := 0; id < x.n; {
		rows := list(min(rowsPerBatch, x.n-id), ",", func() string {
			id++
			return "(" + strings.Join(literals(id-1), ",") + ")"
		})
		statements = append(statements,
			"INSERT INTO "+table+" VALUES "+rows+" ON DUPLICATE KEY UPDATE "+assignments("VALUES(%s)"))
	}
	return x.withClient(db.meter, func() {
		for _, statement := range statements {
			_, err := session.ExecContext(x.t.Context(), statement)
			must(x.t, err)
		}
	})
}
