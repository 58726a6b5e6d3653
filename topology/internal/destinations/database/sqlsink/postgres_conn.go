package sqlsink

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
)

// pgSession is a session of PostgreSQL. Nothing in it outlives a transaction, so it works through a
// pooler: there is no named statement, temporary table, session lock or session setting.
type pgSession struct {
	pg      *pgconn.PgConn
	timeout time.Duration
	batch   *batch
	// wire holds the data of a statement.
	wire []byte
}

func (*pgSession) dialect() *dialect { return pgDialect }

func (c *pgSession) isClosed() bool { return c.pg.IsClosed() }

func (c *pgSession) close() { pgdial.Close(c.pg) }

// exec runs statements without parameters.
func (c *pgSession) exec(ctx context.Context, sql string) error { return c.pg.Exec(ctx, sql).Close() }

func (c *pgSession) query(ctx context.Context, sql string, args ...any) (rows [][]string, err error) {
	return pgdial.Query(ctx, c.pg, sql, args...)
}

func (c *pgSession) change(ctx context.Context, sql string, args ...any) (found bool, err error) {
	rows, err := c.query(ctx, sql+" RETURNING 1", args...)
	return len(rows) > 0, err
}

func (c *pgSession) checkDeferred(ctx context.Context) error {
	return ofRows(c.exec(ctx, "SET CONSTRAINTS ALL IMMEDIATE"))
}

// transact implements session. The purpose selects the locks, which postgres_locks.go explains. If
// a writing transaction times out on a lock, it ends the sessions of stalled writers, so that the
// next try can succeed.
func (c *pgSession) transact(ctx context.Context, t *table, p purpose, body func() error) error {
	writeLocks := t.lockStatement() + "; " + writerMark
	switch p {
	case starting:
		return c.transactAfter(ctx, definitionLock, body)
	case redriving:
		return c.transactAfter(ctx, definitionLock+"; "+writeLocks, body)
	default:
		return c.offsets(t).evictAfter(ctx, c.transactAfter(ctx, writeLocks, body))
	}
}

func (*pgSession) tableOptions() string { return "" }

func (c *pgSession) define(ctx context.Context, sql string, altered *table) error {
	err := c.transactAfter(ctx, definitionLock, func() error { return c.exec(ctx, sql) })
	if altered == nil {
		return err
	}
	// A paused writer also holds a lock on the table, which blocks ALTER TABLE. If the statement
	// has timed out on a lock, end such sessions, so that the next try can succeed.
	return c.offsets(altered).evictAfter(ctx, err)
}

// transactAfter runs the statements in lock and then body in one transaction. The server gets the
// timeout too, so that it releases the locks of a client that has vanished. A wait for a lock ends
// after a sixth of the timeout, so that it fails with the lock error on which evictAfter acts, and
// not with a general timeout.
func (c *pgSession) transactAfter(ctx context.Context, lock string, body func() error) error {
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

// isOutdated implements session. A GRANT applies to the open sessions too.
func (*pgSession) isOutdated() bool { return false }
