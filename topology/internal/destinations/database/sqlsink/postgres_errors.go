package sqlsink

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
	"github.com/weirstream/weir/internal/report/redact"
)

// SQLSTATE codes.
const (
	lockNotAvailable       = "55P03"
	deadlockDetected       = "40P01"
	queryCanceled          = "57014"
	invalidColumnReference = "42P10"
	sequenceExhausted      = "2200H"
	outOfRange             = "22003"
	uniqueViolation        = "23505"
	exclusionViolation     = "23P01"
	foreignKeyViolation    = "23503"
	restrictViolation      = "23001"
)

// sqlState returns the code of the server's error, or "".
func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// rowError is the server's response to a statement with rows, or to their commit.
type rowError struct {
	cause *pgconn.PgError
	// unparsable is true if a value is known to be invalid for the type of its column.
	unparsable bool
}

// ofRows turns an error of the server into a *rowError, and returns any other unchanged.
func ofRows(err error) error {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return &rowError{cause: e}
	}
	return err
}

func (e *rowError) Error() string {
	text := e.cause.Message
	if e.cause.Detail != "" {
		text += ": " + e.cause.Detail
	}
	return e.with(pgdial.Shorten(text))
}

// Redacted implements redact.Redacter.
func (e *rowError) Redacted() string { return e.with(redact.Mark) }

func (e *rowError) with(text string) string {
	return fmt.Sprintf("PostgreSQL reports SQLSTATE %s: %s", e.cause.Code, text)
}

func (e *rowError) Unwrap() error { return e.cause }

// classifyPG tells which kind of failure err is. Any error of the server that is neither transient
// nor the refusal of a row counts as denied, not only a missing privilege. blame may yet trace such
// an error to a bad value.
func classifyPG(err error) failure {
	e, ofServer := errors.AsType[*pgconn.PgError](err)
	switch code := sqlState(err); {
	case errors.Is(err, errCascade):
		return brokenReference
	case code == queryCanceled:
		return tooSlow
	case code == deadlockDetected:
		return deadlocked
	case !isPGRefusal(err) && ofServer && !hasState(e, transientStates):
		return denied
	case !isPGRefusal(err):
		return otherFailure
	case code == foreignKeyViolation, code == restrictViolation:
		return brokenReference
	case code == uniqueViolation, code == exclusionViolation:
		return takenValue
	}
	return badRow
}
