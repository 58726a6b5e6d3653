package sqlsink

import (
	"errors"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/printable"
)

// dialect has the words and the statements in which databases differ. It does no I/O.
type dialect struct {
	// label names the database in messages. section is the name of the sink's section in the
	// pipeline file, such as postgres.
	label, section string
	// These define the sink's own tables. The columns have the same names in each dialect.
	offsetsColumns, rejectsColumns, clustersColumns string
	// hasRelation is true if weir_offsets has the column "relation", a PostgreSQL regclass. It tells
	// the sink's table from a dropped one of the same name.
	hasRelation bool
	// repeatsKeys is true if one upsert may change a row several times.
	repeatsKeys bool
	// roundsToFloats is true if a floating-point column also rounds an exact number, instead of
	// refusing it. Running jobs may write such numbers to PostgreSQL, so a refusal would block them
	// after an upgrade.
	roundsToFloats bool

	// topicName is an SQL expression for the Kafka name of a topic in weir_offsets. It is the column
	// "topic" without a suffix that begins with @, such as parkedSuffix.
	topicName string
	// keepExisting is the clause that makes an INSERT into weir_offsets or weir_clusters leave an
	// existing row as it is.
	keepExisting string
	// addColumn precedes the definition of each new column in an ALTER TABLE.
	addColumn string
	// pageQuery is the query of rejectStore.page, with %s for the table.
	pageQuery string
	// amongRejects is the condition that a row is one of reject.rows, which is $1.
	amongRejects string
	// hexValue is an expression for the column value in hexadecimal.
	hexValue string
	// deferChecks follows a SAVEPOINT, and makes deferrable constraints wait for session.checkDeferred.
	deferChecks string
	// orDeferrable adds the advice to defer a constraint to other advice, or is "".
	orDeferrable string
	// constraintQueries list the constraints of the table $1.$2, with adjacent rows for the columns of
	// each. A row begins with: 0 the kind, which is unique, inexact, parent or child (see constraints), 1
	// an ID, 2 the column. For a foreign key, 3 to 5 are the schema, table and column at its other end.
	constraintQueries []string
	// cachesPrivileges is true if a session keeps some privileges as they were when it began.
	cachesPrivileges bool

	// quote and literal write a name and a text for a session with default settings.
	quote, literal func(string) string
	// quoteUser writes the result of current_user for a GRANT.
	quoteUser func(string) string
	// columnType returns the type of a new column. keyParts is 0 for a column outside the key.
	columnType func(field *schema.Type, keyParts int) string
	classify   func(error) failure
}

func (d *dialect) quoteTable(n sqltable.Name) string {
	if n.Schema == "" {
		return d.quote(n.Table)
	}
	return d.quote(n.Schema) + "." + d.quote(n.Table)
}

// escapedLiteral returns a text in SQL, for a server that takes a backslash as an escape.
func escapedLiteral(text string) string {
	return "'" + strings.NewReplacer("'", "''", `\`, `\\`).Replace(text) + "'"
}

// codec converts the values for a column to the text that its database takes. It refuses a value
// that the server would alter.
type codec interface {
	// appendText converts a scalar, given without quotes, and appends the result to dst.
	appendText(t *columnType, dst, text []byte) ([]byte, error)
	// appendBytes appends a binary value. raw has the bytes themselves, not their base64 text.
	appendBytes(dst, raw []byte) ([]byte, error)
	// checkDocument refuses valid JSON that the column would not store unchanged.
	checkDocument(text []byte) error
}

// failure is the class of an error.
type failure uint8

const (
	otherFailure failure = iota
	// tooSlow means that the server has ended a statement, which may succeed with fewer rows.
	tooSlow
	// deadlocked means that the server has ended the transaction, so that another one can go on.
	deadlocked
	// denied means that the server does not permit a statement.
	denied
	// badRow and the later classes mean that a row of the batch is the cause.
	badRow
	// brokenReference and takenValue are conflicts with other rows, which a later change can end.
	// The former violates a foreign key, and the latter a unique index or an exclusion constraint.
	brokenReference
	takenValue
)

// isRefusal reports whether one of the rows of a transaction was refused.
func (d *dialect) isRefusal(err error) bool { return d.classify(err) >= badRow }

// isConflict reports whether a foreign key, a unique index or an exclusion constraint has refused a row.
func (d *dialect) isConflict(err error) bool { return d.classify(err) > badRow }

var errNoPartition = errors.New("the table has no partition for a row; add that partition, or a DEFAULT one")

// maxQuotedBytes limits the part of a message that comes from a record.
const maxQuotedBytes = 1024

func shorten(text string) string { return printable.Text(clip.Middle(text, maxQuotedBytes)) }
