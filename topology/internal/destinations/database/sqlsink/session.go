package sqlsink

import (
	"context"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// maxConnections is the number of connections that a sink has on one instance at most.
const maxConnections = 4

// conn is a connection with the rows of one transaction. One goroutine uses it at a time.
type conn struct {
	// session is nil while there is no connection.
	session
	batch batch
}

func (c *conn) disconnect() {
	if c.session != nil {
		c.close()
		c.session = nil
	}
}

// connector opens a session on a server that accepts writes. The session writes the given batch.
type connector func(context.Context, *batch) (session, error)

// session is one connection to a database.
type session interface {
	rowReader
	catalog
	batchWriter
	cycleReader
	dialect() *dialect

	// exec runs a statement without parameters, exactly as it is written. Unlike query, it does not
	// convert quoted identifiers to MySQL's backticks.
	exec(ctx context.Context, sql string) error
	// query runs one statement and returns its rows as text. NULL is "".
	query(ctx context.Context, sql string, args ...any) ([][]string, error)
	// change runs an UPDATE or a DELETE, and reports whether its condition has matched a row.
	change(ctx context.Context, sql string, args ...any) (found bool, err error)
	// transact runs body at READ COMMITTED, and rolls back if it fails. body must return the first
	// error of a statement, because the server may have ended the transaction.
	transact(ctx context.Context, t *table, p purpose, body func() error) error

	// isClosed reports whether the session must be replaced.
	isClosed() bool
	// isOutdated reports whether a new session may have a privilege that this one has lacked.
	isOutdated() bool
	close()
}

// purpose selects the locks of a transaction.
type purpose uint8

const (
	// writing runs beside the transactions of other partitions.
	writing purpose = iota
	// starting adds the offset of a partition. Such transactions run one at a time.
	starting
	// redriving writes rejected records again. It also holds the lock of starting, because a
	// partition without a stored offset has no row that the redrive could lock to keep its writer
	// out.
	redriving
)

// catalog reads and changes the definitions of tables.
type catalog interface {
	// readCatalog fills in the name, the columns and the constraints of t, or returns errNoTable.
	readCatalog(ctx context.Context, t *table) error
	// readUnique adds the unique indexes, for a sink that leaves existing rows alone.
	readUnique(ctx context.Context, t *table) error
	// describeStatement sets the SQL of the sink's own statement, and the types of its parameters. It
	// fails if the server does not accept that statement.
	describeStatement(ctx context.Context, t *table) error
	// checkTable adds the database's own checks to table.check. When it is called, weir_offsets
	// exists, and so does the table of rejects if the sink has one.
	checkTable(ctx context.Context, t *table) error
	hasTable(ctx context.Context, name sqltable.Name) (bool, error)
	// hasPrivilege reports whether the database user may run an UPDATE or a DELETE with a WHERE
	// clause on the given table, which is weir_offsets or the table of rejects.
	hasPrivilege(ctx context.Context, on sqltable.Name, privilege string) (bool, error)
	// mayHaveRows reports whether a table may have rows, even if the user cannot read it.
	mayHaveRows(ctx context.Context, name sqltable.Name) (bool, error)
	// offsetSchemas returns a row for each schema that has a table weir_offsets, in the database of
	// the given table.
	offsetSchemas(ctx context.Context, of sqltable.Name) ([][]string, error)

	// define runs DDL outside a transaction. altered is the table that it changes, or nil for
	// CREATE TABLE.
	define(ctx context.Context, sql string, altered *table) error
	// tableOptions returns the text with which a CREATE TABLE must end.
	tableOptions() string
}

// batchWriter sends the batch of a session. No value is ever part of a statement's text.
type batchWriter interface {
	// writeRows applies the runs of the batch in order. A run is a sequence of changes that fit one
	// statement.
	writeRows(ctx context.Context, t *table) error
	writeRejects(ctx context.Context, t *table, topic string, partition int32) error
	// checkDeferred runs the checks that would wait for the commit.
	checkDeferred(ctx context.Context) error
	// blame takes the result of an ended transaction. The server's error code alone may not tell
	// whether a row or the table is at fault. blame finds that out, and wraps the error so that
	// dialect.classify treats it accordingly.
	blame(ctx context.Context, t *table, err error) error
}

// cycleReader reads what a search for cycles must know. Its methods run in the search's transaction.
type cycleReader interface {
	// lockDefinition keeps other sessions from adding a column, a trigger or a foreign key that concerns
	// the table, until the transaction ends.
	lockDefinition(ctx context.Context, t *table) error
	readObservers(ctx context.Context, t *table) (observers, error)
	// compare returns the values in the given columns for each of some changes in the batch.
	compare(ctx context.Context, t *table, columns []int, changes []change) ([]comparison, error)
	// remember returns two values in SQL for updates of a column that has the text stored. same leaves
	// the column as it is, and former gives it that value back in a later update.
	remember(of *column, stored string) (same, former string)
	countWrites(ctx context.Context) (rowCounts, error)
}

// comparison has the texts of some columns in a change, and in the stored row of its key. NULL is "".
// stored is nil if there is no such row.
type comparison struct{ wanted, stored []string }

// hasAny takes the results of session.query, and reports whether there is a row.
func hasAny(rows [][]string, err error) (bool, error) { return len(rows) > 0, err }

// isTrue reads a boolean in a row.
func isTrue(text string) bool { return text == "t" || text == "1" }
