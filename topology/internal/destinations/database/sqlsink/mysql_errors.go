package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/weirstream/weir/internal/remote/mysql/mydial"
	"github.com/weirstream/weir/internal/report/redact"
)

// What the sink does after an error depends on its kind: a bad row concerns one record, whereas a
// deadlock only needs another try. This file sorts the errors of MySQL and MariaDB into those
// kinds, and adds the fix to the message.

// Error numbers.
const (
	myDatabaseDenied, myTableDenied, myColumnDenied = 1044, 1142, 1143

	myDuplicateColumn = 1060
	myDuplicateEntry  = 1062
	myDeadlock        = 1213
	// myGuardFailed is the error of an overflow in an expression. An upsert raises it on purpose if
	// it would overwrite the row of another key; see keyGuard in mysql_keys.go.
	myGuardFailed     = 1690
	myNoPartition     = 1526
	myStatementBinlog = 1665
	mariaIDsExhausted = 167
	mariaTimeout      = 1969
)

// myReferenceErrors are the foreign key violations: a row's parent is missing, or a parent that is
// deleted or updated still has a child. The server uses the last two numbers for a user who may not
// see the other table.
var myReferenceErrors = []uint16{1451, 1452, 1216, 1217}

// myRowStates has the SQLSTATE classes of bad data, of constraints and of a trigger's SIGNAL.
var myRowStates = []string{"22", "23", "45"}

const widenCharset = "convert the column to the character set utf8mb4"

// myRowErrors has the fixes for errors of rows. Many of these have only the general state HY000.
var myRowErrors = map[uint16]string{
	1118: "change large columns to TEXT or BLOB",
	1264: widenColumn, 1265: widenColumn, 1406: widenColumn, 3751: widenColumn, 3752: widenColumn,
	1267: widenCharset, 1270: widenCharset, 3854: widenCharset, 3988: widenCharset,
	1292: "a DATETIME column has a wider range than a TIMESTAMP",
	1366: "for a text, " + widenCharset,
	1441: "if the last second of the year 9999 was rounded up, give its column more digits",
	1300: "", // an invalid string
	1411: "", // a wrong argument in a trigger or a generated column
	1644: "", // SIGNAL
	3819: "", // CHECK
}

var (
	errTooLarge = errors.New("the record exceeds the server's max_allowed_packet; " +
		"raise that setting and restart the job")
	errReplacedNull = errors.New("the server would replace the null with a value of its own; " +
		"give the field a value, or leave it out")
)

// myRowError is the server's response to a statement with rows.
type myRowError struct {
	cause *mysql.MySQLError
	table *table
}

// ofMyRows turns an error of the server into a *myRowError, and returns any other unchanged.
func ofMyRows(t *table, err error) error {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return &myRowError{cause: e, table: t}
	}
	return err
}

func (e *myRowError) Error() string { return e.with(mydial.Message(e.cause)) }

// Redacted implements redact.Redacter.
func (e *myRowError) Redacted() string { return e.with(redact.Mark) }

// isOfGuard reports whether keyGuard has raised the error. The guard can fail only in a table where
// the rows of different keys can conflict. In any other table, the overflow has another cause.
func (e *myRowError) isOfGuard() bool {
	return e.cause.Number == myGuardFailed && len(e.table.conflicts) > 0
}

// with returns the text of the error around the server's message, with the fix if one is known.
func (e *myRowError) with(message string) string {
	if e.isOfGuard() {
		causes := strings.Join(e.table.conflicts, "; or ")
		if len(e.table.conflicts) > 1 {
			causes = "either " + causes
		}
		return "the record would overwrite the row of another key: " + causes
	}
	text := fmt.Sprintf("MySQL reports error %d: %s", e.cause.Number, message)
	if fix := myRowErrors[e.cause.Number]; fix != "" {
		text += "; " + fix
	}
	if myRowErrors[e.cause.Number] == widenCharset { // the server does not name the column
		text += "; these have another: " + e.table.names(narrowColumns(e.table))
	}
	return text
}

// narrowColumns returns the text columns with another character set than utf8mb4.
func narrowColumns(t *table) (list []int) {
	for i := range t.columns {
		collation := myCodecOf(&t.columns[i]).collation
		if collation != "" && !strings.HasPrefix(collation, "utf8mb4") {
			list = append(list, i)
		}
	}
	return list
}

func (e *myRowError) Unwrap() error { return e.cause }

// classifyMySQL tells which kind of failure err is. An error of the server counts against a row
// only if its statement had rows. Exhausted AUTO_INCREMENT values do not count, because they are a
// fault of the table and would refuse every record.
func classifyMySQL(err error) failure {
	number := mydial.Number(err)
	_, isListed := myRowErrors[number]
	switch e, hadRows := errors.AsType[*myRowError](err); {
	case errors.Is(err, errTooLarge), errors.Is(err, errReplacedNull):
		return badRow
	case errors.Is(err, errCascade):
		return brokenReference
	case number == myDeadlock:
		return deadlocked
	case number == mariaTimeout:
		return tooSlow
	case number == myDatabaseDenied, number == myTableDenied, number == myColumnDenied:
		return denied
	case !hadRows, number == mariaIDsExhausted:
		return otherFailure
	case slices.Contains(myReferenceErrors, number):
		return brokenReference
	case number == myDuplicateEntry, e.isOfGuard():
		return takenValue
	case isListed, slices.Contains(myRowStates, string(e.cause.SQLState[:2])):
		return badRow
	}
	return otherFailure
}

// blame implements batchWriter, where it prepares the error of a transaction for dialect.classify.
// In MySQL it only adds advice, if a partitioned table has no partition for a row.
func (*mySession) blame(_ context.Context, _ *table, err error) error {
	if mydial.Number(err) == myNoPartition {
		return fmt.Errorf("%w: %w", errNoPartition, err)
	}
	return err
}
