package dblookup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/schema"
)

var (
	// ErrNoTable is returned by a Database that lacks the table.
	ErrNoTable = errors.New("the table does not exist; create it, or correct its name, its schema or the database")
	// ErrTypeChanged is returned by a Conn whose statements are outdated.
	ErrTypeChanged = errors.New("the type of a column has changed")
	// ErrUnknownKey is returned by a Conn for a row that belongs to none of the keys.
	ErrUnknownKey = errors.New("the server has returned a row for an unknown key")
)

// KeyError is returned by Find if the server cannot compute the rows of one of the keys.
type KeyError struct{ Cause error }

// Error implements error.
func (e KeyError) Error() string { return "the query fails for this key: " + e.Cause.Error() }

// Unwrap returns the cause.
func (e KeyError) Unwrap() error { return e.Cause }

// IsOfKeys reports whether err is caused by the keys of a Find and not by the connection: their
// result is too large, or the query fails for one of them. Find may then succeed with fewer keys. If
// there was only one key, that key is the cause.
func IsOfKeys(err error) bool { return errors.Is(err, ErrTooLarge) || errors.As(err, new(KeyError)) }

// TimeoutError is a query that has taken too long. The zero value means that the server has ended it.
type TimeoutError struct{ limit time.Duration }

// Error implements error.
func (e TimeoutError) Error() string {
	const advice = "look for a lock on the table, or create an index on the columns of the key"
	if e.limit == 0 {
		return "the server has canceled the query; " + advice
	}
	return fmt.Sprintf("no result within the timeout of %v; if the server is up, %s", duration.Format(e.limit), advice)
}

// Unwrap returns context.DeadlineExceeded.
func (TimeoutError) Unwrap() error { return context.DeadlineExceeded }

// Remedier is a Database that knows a usual reason why a value does not fit its declared type.
type Remedier interface {
	// Remedy returns that reason with its fix, or "".
	Remedy(declared schema.Kind) string
}

// Remedy returns the fixes for a value that cannot be read as its declared type.
func (o *Options) Remedy(declared schema.Kind) string {
	const general = "declare another type, or correct the row"
	if r, ok := o.Database.(Remedier); ok && r.Remedy(declared) != "" {
		return r.Remedy(declared) + "; otherwise " + general
	}
	return general
}

func (o *Options) describe(err error) error {
	return fmt.Errorf("%s: %w", o.Title(), o.Database.Describe(err))
}
