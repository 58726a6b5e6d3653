package pglookup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
	"github.com/weirstream/weir/internal/report/redact"
)

// SQLSTATE codes and classes.
const (
	dataException     = "22"
	invalidStatement  = "42"
	syntaxError       = "42601"
	nameTooLong       = "42622"
	undefinedFunction = "42883"
	noPrivilege       = "42501"
	limitExceeded     = "54"
	intervention      = "57"
	queryCanceled     = "57014"
)

// hasState reports whether err comes from the server, and its SQLSTATE begins with prefix. That is a
// whole code, or the two characters of a class.
func hasState(err error, prefix string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.HasPrefix(e.Code, prefix)
}

// mayBeOfKey reports whether err may mean that the server cannot parse a part of a key as its type.
// Most types give a data exception for that, but ltree and tsvector give a syntax error, and deep
// JSON exceeds a limit.
func mayBeOfKey(err error) bool {
	return hasState(err, dataException) || hasState(err, syntaxError) || hasState(err, nameTooLong) ||
		hasState(err, limitExceeded)
}

// rowStates are the classes of errors that an expression of a view can give for a row: a subquery
// with several rows, invalid data, a violated domain, and the exceptions of functions.
var rowStates = []string{"21", dataException, "23", "2F", "38", "39", "P0", limitExceeded}

// mayBeOfRow reports whether the data of a single row can cause err.
func mayBeOfRow(err error) bool {
	return slices.ContainsFunc(rowStates, func(class string) bool { return hasState(err, class) })
}

// describe adds the fix to an error of the server, and marks its message as private (package redact)
// if it may quote a key or other data.
func describe(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}

	message := errors.New(pgdial.Shorten(e.Message))
	switch {
	case e.Code == queryCanceled:
		return dblookup.TimeoutError{}
	case e.Code == undefinedFunction:
		return fmt.Errorf("%w; declare each column of the key with the type that it has in the table", message)
	case e.Code == noPrivilege:
		return fmt.Errorf("%w; grant the user SELECT on the table and USAGE on its schema", message)
	// These two classes are about the statement or the server. Any other message may quote data.
	case !hasState(err, invalidStatement) && !hasState(err, intervention):
		message = redact.Wrap(message)
	}
	return fmt.Errorf("SQLSTATE %s: %w", e.Code, message)
}
