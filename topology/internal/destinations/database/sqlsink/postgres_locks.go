package sqlsink

import (
	"context"
	"errors"
	"fmt"
)

// A writer locks its row of weir_offsets for the length of a transaction. If its process is paused,
// the next writer of the partition would wait for that row. This file has the locks that the sink
// takes in PostgreSQL, and ends the session of such a stalled writer.

// lockNumber names the advisory locks. It is "weir" in ASCII.
const lockNumber = "2003134834"

// definitionLock makes instances define tables one at a time, because concurrent statements fail
// despite IF NOT EXISTS.
const definitionLock = "SELECT pg_advisory_xact_lock(" + lockNumber + ")"

// lockStatement returns the statements with which a writer's transaction locks the sink's table,
// and then weir_offsets and the table of rejects. Without them, the table could be replaced, as by
// the restore of a database backup, between the check of the stored offset and the write of the
// rows. Only the first lock is waited for: such a restore locks the tables in its own order, and a
// deadlock could abort it.
func (t *table) lockStatement() string {
	others := offsetsName(t.name).String()
	if t.hasRejects() {
		others += ", " + t.target.Rejects.String()
	}
	return fmt.Sprintf("LOCK TABLE ONLY %s IN ROW EXCLUSIVE MODE; LOCK TABLE %s IN ROW EXCLUSIVE MODE NOWAIT",
		t.name, others)
}

// writerMark takes a shared advisory lock, which blocks no other writer. It only marks the
// transaction as a writer's, so that evictStalled can find it in pg_locks. The session's
// application_name would not do, because other clients may share the URL or a pooled session.
const writerMark = "SELECT pg_advisory_xact_lock_shared(" + lockNumber + ", 1)"

// evictStalled ends the sessions of other writers that hold an offset of the table and wait for
// their client. It spares a transaction that is younger than the timeout. A row's xmax is the
// transaction that has locked it. The condition on pg_locks finds writerMark; an objsubid of 2
// stands for an advisory lock with two keys.
func (o pgOffsets) evictStalled(ctx context.Context) error {
	_, err := o.query(ctx, "SELECT pg_terminate_backend(a.pid) FROM pg_stat_activity a JOIN "+o.name()+
		` o ON o.xmax = a.backend_xid
		WHERE o.table_name = $1 AND o.relation = $2::regclass AND a.usename = session_user
		AND a.pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND (classid, objid, objsubid) = (`+
		lockNumber+`, 1, 2))
		AND a.wait_event_type = 'Client'
		AND a.xact_start < clock_timestamp() - $3 * interval '1 millisecond'`, o.session.timeout.Milliseconds())
	return err
}

// evictAfter calls evictStalled if err is a lock timeout, so that the next try can get the lock.
// The server usually ends a stalled session itself, but its timeouts do not interrupt a COPY that
// waits for data from its client.
func (o pgOffsets) evictAfter(ctx context.Context, err error) error {
	if sqlState(err) == lockNotAvailable {
		return errors.Join(err, o.evictStalled(ctx))
	}
	return err
}
