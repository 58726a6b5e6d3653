// Package viewdef describes the views of a job: the upsert topics whose rows it serves over HTTP.
// The compiler makes the descriptions, and the server needs nothing else of the pipeline.
package viewdef

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// View is a topic in which the last record of each key is a row.
type View struct {
	// Name is that of the SQL table, the materialized view or the sink. Aliases are further names.
	// No two views of a job share a name.
	Name    string
	Aliases []string
	// Sinks names the sinks that write Topic.
	Sinks []string
	Topic string
	// Key has at least one column. Each row has these columns too.
	Key []Column
	// Columns has the known columns, with those of Key. Open is true if rows may have others.
	Columns []Column
	Open    bool
	// Indexes has the names of the columns of each index.
	Indexes [][]string
	// Declared is true if the pipeline declares the view explicitly. The server then loads its rows
	// without waiting for the first read.
	Declared bool
	// Inputs has the sources that feed the view.
	Inputs []Input
	// NewDecoder returns a decoder for one goroutine.
	NewDecoder func() Decoder
	// Decoding is a digest of the columns and formats that the decoder uses to make rows. It changes
	// if those do.
	Decoding string
	// Retention is zero if the view keeps all rows.
	Retention Retention
}

// Retention limits the age of the rows of a view.
type Retention struct {
	Period time.Duration
	// Columns names the columns that hold times, as text or in Unix milliseconds. The age of a row
	// counts from the latest of those times.
	Columns []string
}

// Input is a source that feeds a view.
type Input struct {
	// Source is its name in the pipeline. Topic is empty if the source reads all topics whose names
	// match a pattern.
	Source, Topic string
	// Normally, once a settled checkpoint (see the glossary) covers a record of this source, the view's
	// topic has the effect of that record, and Delay is empty. If the effect may come later, for
	// example because a step waits for the watermark, Delay gives the reason.
	Delay string
}

// Column is a member of the rows of a view.
type Column struct {
	Name string
	// Type is the type in SQL, such as DECIMAL(10,2). It is empty if it is unknown.
	Type string
	Kind Kind
}

// NamesOf returns the Name of each column.
func NamesOf(columns []Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// IndexOf returns the index of the column with a name, or -1.
func IndexOf(columns []Column, name string) int {
	return slices.IndexFunc(columns, func(c Column) bool { return c.Name == name })
}

// Kind tells how the values of a column are written in JSON and compared. Each may also be null.
type Kind uint8

// The kinds.
const (
	// Any is a value of an unknown or nested type.
	Any Kind = iota
	// Text is a string that is compared by its bytes. Dates and times of day are such strings.
	Text
	// Number is a number of any precision, or a string that holds one, such as "1.50" or "NaN".
	Number
	// Bool is true or false.
	Bool
	// Timestamp is a string that timetext.Parse reads.
	Timestamp
)

// Change is one decoded record of a view's topic: a new row for a key, or the deletion of that key.
// It shares no memory with the record or the decoder.
type Change struct {
	// Key has the value of each column of View.Key.
	Key []json.RawMessage
	// Row is an object, or nil for a deletion.
	Row json.RawMessage
}

// ErrMalformed marks the error of a record that can never be decoded.
var ErrMalformed = errors.New("the record is no row of the view")

// Decoder reads the records of a view's topic.
type Decoder interface {
	// Decode may wait for the schema registry. Try again after an error other than ErrMalformed.
	// If only the value is malformed, the result has its Key.
	Decode(ctx context.Context, r *record.Record) (Change, error)
}
