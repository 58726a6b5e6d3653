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
	catalog
	batchWriter
	dialect() *dialect

	// exec runs a statement without parameters and names.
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
	close()
}

// purpose selects the locks of a transaction.
type purpose uint8

const (
	// writing runs beside the transactions of other partitions.
	writing purpose = iota
	// starting adds the offset of a partition. Such transactions run one at a time.
	starting
	// redriving writes rows, and keeps writers from starting a partition whose offset is not locked.
	redriving
)

// catalog reads and changes the definitions of tables.
type catalog interface {
	// readCatalog fills in the name, the columns and the constraints of t, or returns errNoTable.
	readCatalog(ctx context.Context, t *table) error
	// checkTable adds the database's own checks to table.check. The offsets and the rejects exist.
	checkTable(ctx context.Context, t *table) error
	hasTable(ctx context.Context, name sqltable.Name) (bool, error)
	// hasPrivilege reports whether the user may UPDATE or DELETE selected offsets or rejects.
	hasPrivilege(ctx context.Context, on sqltable.Name, privilege string) (bool, error)
	// mayHaveRows reports whether a table may have rows, even if the user cannot read it.
	mayHaveRows(ctx context.Context, name sqltable.Name) (bool, error)
	// offsetSchemas returns a row for each schema that has offsets in the database of a table.
	offsetSchemas(ctx context.Context, of sqltable.Name) ([][]string, error)

	// define runs DDL outside a transaction. altered is nil for CREATE TABLE, which ends with tableOptions.
	define(ctx context.Context, sql string, altered *table) error
	tableOptions() string
}

// batchWriter sends the batch of a session. No value is ever part of a statement's text.
type batchWriter interface {
	// writeRows applies the runs in order.
	writeRows(ctx context.Context, t *table) error
	writeRejects(ctx context.Context, t *table, topic string, partition int32) error
	// checkDeferred runs the checks that would wait for the commit.
	checkDeferred(ctx context.Context) error
	// blame takes the result of an ended transaction, and returns an error that dialect.classify gets right.
	blame(ctx context.Context, t *table, err error) error
}

// hasAny takes the results of session.query, and reports whether there is a row.
func hasAny(rows [][]string, err error) (bool, error) { return len(rows) > 0, err }

// isTrue reads a boolean in a row.
func isTrue(text string) bool { return text == "t" || text == "1" }
