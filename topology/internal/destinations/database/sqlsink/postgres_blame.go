package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/report/redact"
)

// After an error of PostgreSQL, the sink must decide whether one record is at fault, or the table.
// A bad record can go to the table of rejects. A bad table, such as one whose sequence has run out,
// would send all records there, so it must stop the writer instead. The SQLSTATE decides most
// cases, and this file asks the server about the rest.

// These lists have SQLSTATE classes and codes.
var (
	// transientStates are failures of the connection, the transaction or the server's resources.
	transientStates = strings.Fields("08 25 40 53 57 58 72 " + lockNotAvailable)
	// tableStates are the other classes of PostgreSQL that do not concern the content of a row. That
	// leaves 21, 22, 23, 27, 44, 54, P0, and the classes that users invent.
	tableStates = strings.Fields("03 09 0A 0B 0F 0L 0P 0Z 20 24 26 28 2B 2D 2F 34 38 39 3B 3D 3F 42 55 F0 HV XX " +
		sequenceExhausted)
)

// raiseRoutine is the function of the server that runs a RAISE of PL/pgSQL.
const raiseRoutine = "exec_stmt_raise"

// routingRoutine is the function of the server that finds the partition of a row. It fails with the
// SQLSTATE of a CHECK constraint.
const routingRoutine = "ExecFindPartition"

func hasState(e *pgconn.PgError, states []string) bool {
	return slices.ContainsFunc(states, func(state string) bool { return strings.HasPrefix(e.Code, state) })
}

// isPGRefusal reports whether the server has refused one of the rows of a transaction. A RAISE in a
// trigger counts as a refusal with any SQLSTATE that is not transient, because the author of the
// trigger chooses the code. So does errIdentityChanged, which has no SQLSTATE: the sink itself
// returns it for a record that would change an identity column.
func isPGRefusal(err error) bool {
	e, ok := errors.AsType[*rowError](err)
	switch {
	case !ok:
		return errors.Is(err, errIdentityChanged)
	case hasState(e.cause, transientStates):
		return false
	}
	return e.unparsable || e.cause.Routine == raiseRoutine || !hasState(e.cause, tableStates)
}

// blame examines err, the result of an attempt to write c.batch. Where the SQLSTATE can stand for a
// bad row or a bad table, it queries the server, so the failed statements must have been rolled
// back. It returns an error that isPGRefusal classifies correctly.
//
// An error whose code points to the table may still come from a bad value; see failsToParse.
// Conversely, the refusal of a single record may be the table's fault: it lacks a partition for the
// row, or a sequence has supplied the bad value. These two are tested only for a batch of one record
// (taken == 1), since the writer halves a larger refused batch and tries again.
func (c *pgSession) blame(ctx context.Context, t *table, err error) error {
	e, ok := errors.AsType[*rowError](err)
	switch {
	case !ok || len(c.batch.runs) == 0 || hasState(e.cause, transientStates):
		return err
	case !isPGRefusal(err):
		return &rowError{cause: e.cause, unparsable: failsToParse(ctx, c, t, e.cause.Code)}
	case c.batch.taken == 1 && e.cause.Routine == routingRoutine:
		return fmt.Errorf("%w: %w", errNoPartition, redact.Text(e))
	case c.batch.taken == 1 && t.own == nil: // only the sink's INSERT tells which columns are written
		return blameSequence(ctx, c, t, e)
	}
	return err
}

// failsToParse reports whether merely converting the values of c.batch fails with the code. The
// type of an extension may report a bad value as a syntax error or an internal error.
func failsToParse(ctx context.Context, c *pgSession, t *table, code string) bool {
	convert := func(s statement, changes []change) error {
		sql, params := c.bind(s, changes)
		_, err := c.pg.ExecParams(ctx, sql, params, nil, []int16{binaryFormat}, nil).Close()
		return err
	}

	for _, r := range c.batch.runs {
		columns := r.columns
		if columns == nil { // the run has only tombstones, whose only values are their keys
			columns = t.key
		}

		s := t.statement(columns, "", "")
		if err := convert(s, r.changes); err != nil {
			// The values are the cause only if the same statement succeeds without rows.
			return sqlState(err) == code && convert(s, nil) == nil
		}
	}
	return false
}

// sequencesQuery lists the columns that take their default from a sequence. It tells whether the
// sequence has outgrown the column, and whether the index $2.$3 is on that column alone.
const sequencesQuery = `SELECT attname, s.oid::regclass,
	(SELECT last_value FROM pg_sequences WHERE (schemaname, sequencename) = (n.nspname, s.relname))
		> CASE attlen WHEN 2 THEN 32767 WHEN 4 THEN 2147483647 END,
	EXISTS (SELECT FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_namespace o ON o.oid = i.relnamespace
		WHERE indrelid = attrelid AND indnkeyatts = 1 AND indkey[0] = attnum AND o.nspname = $2 AND i.relname = $3)
FROM pg_attribute, LATERAL (
	SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
	WHERE (adrelid, adnum) = (attrelid, attnum) AND refclassid = 'pg_class'::regclass
	UNION SELECT pg_get_serial_sequence(attrelid::regclass::text, attname)::regclass WHERE attidentity <> ''
) AS used(id) JOIN pg_class s ON s.oid = id JOIN pg_namespace n ON n.oid = s.relnamespace
WHERE attrelid = $1::regclass AND NOT attisdropped AND s.relkind = 'S'`

// blameSequence returns the refusal of a single record, unless a sequence has supplied the bad value.
func blameSequence(ctx context.Context, c *pgSession, t *table, refusal *rowError) error {
	e := refusal.cause
	if e.Code != outOfRange && e.Code != uniqueViolation {
		return refusal
	}

	rows, err := c.query(ctx, sequencesQuery, t.name, e.SchemaName, e.ConstraintName)
	if err != nil {
		return fmt.Errorf("check the sequences of table %s: %w", t.name, err)
	}

	for _, r := range rows {
		// r[2] and r[3] are the two tests of sequencesQuery: outgrown, and alone in the index.
		name, sequence := r[0], r[1]
		isWritten := slices.ContainsFunc(c.batch.runs[0].columns, func(i int) bool { return t.columns[i].name == name })
		switch {
		case isWritten: // the value came from the record, not from the sequence
		case e.Code == outOfRange && r[2] == "t":
			return fmt.Errorf("sequence %s has outgrown column %q; change the column to bigint: %w",
				sequence, name, redact.Text(refusal))
		case e.Code == uniqueViolation && r[3] == "t":
			return fmt.Errorf("sequence %s repeats a value of column %q; advance the sequence with setval: %w",
				sequence, name, redact.Text(refusal))
		}
	}
	return refusal
}
