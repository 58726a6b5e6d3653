package mylookup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/mysql/mydial"
	"github.com/weirstream/weir/internal/report/redact"
)

// The server's numbers of errors.
const (
	noDatabase, unknownColumn, unknownTable = 1046, 1054, 1146
	tableDenied, columnDenied               = 1142, 1143
	lockTimeout, timeout, mariaDBTimeout    = 1205, 3024, 1969
)

var (
	// conversionErrors mean that a column's character set lacks a character of a parameter.
	conversionErrors = []uint16{1267, 3988}
	// rowErrors are those that a single row can cause if the table is a view in the database, whose
	// expressions the server evaluates for each row: a subquery with several rows, a value out of
	// range, an invalid value, a division by zero, a SIGNAL, and invalid JSON.
	rowErrors = []uint16{1172, 1242, 1264, 1406, 1690, 1292, 1366, 1365, 1644, 3140, 3141}
)

// sampleKeys is the most keys that failsAlone tries in order to find one whose lookup succeeds.
const sampleKeys = 16

// mayBeOfRow reports whether the data of a single row can cause err.
func mayBeOfRow(err error) bool { return slices.Contains(rowErrors, mydial.Number(err)) }

// blame decides whether a failed query is the fault of a key or an outage. It returns a KeyError
// for the former, and cause for the latter. failed are the requests of that query, and keys is the
// size of the whole batch.
//
// For a batch of several keys, a KeyError only makes the caller try fewer. For a single key it is
// final, so failsAlone must first show that the table works for other keys.
func (c *conn) blame(ctx context.Context, failed []request, keys int, cause error) error {
	if mayBeOfRow(cause) && (keys > 1 || c.failsAlone(ctx, failed)) {
		return dblookup.KeyError{Cause: describe(cause)}
	}
	return cause
}

// failsAlone reports whether a key fails again after another key of the table has returned a row.
func (c *conn) failsAlone(ctx context.Context, failed []request) bool {
	var others []request
	sample := fmt.Sprintf("SELECT %s FROM %s LIMIT %d", selectList(c.key), c.table, sampleKeys)
	// An error is ignored, because the keys that were read before it are enough as a sample.
	_ = c.each(ctx, sample, nil, func(key []any) error {
		others = append(others, request{slices.Clone(key), new(dblookup.Result)})
		return nil
	})

	works := func(other request) bool {
		return c.query(ctx, []request{other}, new(dblookup.Size)) == nil && other.result.Rows != nil
	}
	return slices.ContainsFunc(others, works) && mayBeOfRow(c.query(ctx, failed, new(dblookup.Size)))
}

// describe adds the fix to an error of the server, and marks a message that may quote a key for
// redaction. It returns any other error unchanged.
func describe(err error) error {
	number, message := mydial.Number(err), errors.New(mydial.Message(err))
	switch number {
	case 0:
		return err
	case lockTimeout, timeout, mariaDBTimeout:
		return dblookup.TimeoutError{}
	case unknownTable:
		return dblookup.ErrNoTable
	case noDatabase:
		return errors.New("the URL has no database; add one, or name the table as DATABASE.TABLE")
	case unknownColumn:
		return fmt.Errorf("%w; declare only columns that the table has", message)
	case tableDenied, columnDenied:
		return fmt.Errorf("%w; grant the user SELECT on the table", message)
	}
	return fmt.Errorf("error %d: %w", number, redact.Wrap(message))
}
