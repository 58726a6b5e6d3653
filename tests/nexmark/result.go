package nexmark

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"strconv"
	"strings"
	"time"
)

// Rows counts how often each row occurs. A row is its values, separated by tabs. A row longer than
// shownBytes is cut there and ends with a hash of the whole, so that the rows of ten million events
// fit in memory.
type Rows map[string]int

const shownBytes = 64

var rowSeed = maphash.MakeSeed()

// rowOf returns the text of a row for Rows. A decimal loses its trailing zeros, so that 1.50 equals
// 1.5.
func rowOf(values []any) string {
	row := make([]byte, 0, 2048)
	for i, v := range values {
		if i > 0 {
			row = append(row, '\t')
		}
		switch v := v.(type) {
		case string:
			row = append(row, v...)
		case int64:
			row = strconv.AppendInt(row, v, 10)
		case json.Number:
			row = append(row, v...)
			if strings.Contains(string(v), ".") {
				row = bytes.TrimSuffix(bytes.TrimRight(row, "0"), []byte("."))
			}
		default:
			row = append(row, fmt.Sprint(v)...)
		}
	}
	if len(row) > shownBytes {
		hash := maphash.Bytes(rowSeed, row)
		row = strconv.AppendUint(append(row[:shownBytes], "…"...), hash, 32)
	}
	return string(row)
}

// Diff returns an error that counts the missing and the unexpected rows, with an example of each.
func (want Rows) Diff(got Rows) error {
	missing, oneMissing := want.surplus(got)
	unexpected, oneUnexpected := got.surplus(want)
	if missing+unexpected == 0 {
		return nil
	}
	return fmt.Errorf("%d rows are missing, such as %q, and %d are unexpected, such as %q",
		missing, oneMissing, unexpected, oneUnexpected)
}

// surplus counts the rows that other lacks, and returns the least of them.
func (want Rows) surplus(other Rows) (n int, least string) {
	for row, count := range want {
		if count > other[row] {
			if n == 0 || row < least {
				least = row
			}
			n += count - other[row]
		}
	}
	return n, least
}

// Result collects the committed output of a query.
type Result struct {
	columns []string
	// appended holds the rows of a query that appends. For a query with Updates, last holds the
	// latest value of each key instead.
	appended Rows
	last     map[string][]byte
	// err is about the first value that is no JSON object.
	err error

	// decoder reads from input. The method count resets input to each value, and so reuses decoder.
	input   bytes.Reader
	decoder *json.Decoder
}

// NewResult returns an empty result.
func (q Query) NewResult() *Result {
	r := &Result{columns: q.Columns(), appended: Rows{}}
	r.decoder = json.NewDecoder(&r.input)
	r.decoder.UseNumber()
	if q.Updates {
		r.last = map[string][]byte{}
	}
	return r
}

// Add takes the next output record of its key.
func (r *Result) Add(key, value []byte) {
	switch {
	case r.last == nil:
		r.count(r.appended, value)
	case value == nil:
		delete(r.last, string(key))
	default:
		r.last[string(key)] = append(r.last[string(key)][:0], value...)
	}
}

// Rows returns the rows so far. They are valid until the next Add.
func (r *Result) Rows() (Rows, error) {
	if r.last == nil {
		return r.appended, r.err
	}
	rows := Rows{}
	for _, value := range r.last {
		r.count(rows, value)
	}
	return rows, r.err
}

// count adds the rows of a value to rows. That is one row, except for q19; see unnest.
func (r *Result) count(rows Rows, value []byte) {
	if r.err != nil {
		return
	}
	r.input.Reset(value)
	var decoded any // decoding into any needs no reflection, unlike decoding into a map
	err := r.decoder.Decode(&decoded)
	fields, ok := decoded.(map[string]any)
	if err != nil || !ok {
		r.err = errors.Join(fmt.Errorf("result %q is no JSON object", value), err)
		return
	}
	for _, f := range unnest(fields) {
		rows[r.row(f)]++
	}
}

// row returns the text of a result for Rows, with the bounds of windows in milliseconds.
func (r *Result) row(fields map[string]any) string {
	values := make([]any, len(r.columns))
	for i, name := range r.columns {
		values[i] = fields[name]
		if IsWindowBound(name) {
			values[i] = inMillis(values[i])
		}
	}
	return rowOf(values)
}

// IsWindowBound reports whether a column is a TIMESTAMP in SQL, and milliseconds in a pipeline file.
func IsWindowBound(column string) bool { return column == "window_start" || column == "window_end" }

// inMillis converts the text of a TIMESTAMP. It returns any other value unchanged.
func inMillis(value any) any {
	text, _ := value.(string)
	for _, layout := range []string{time.DateTime, time.RFC3339} {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UnixMilli()
		}
	}
	return value
}

// unnest returns the rows that a result stands for. The pipeline of q19 writes the ten highest bids
// as one list in the field top. Each element is then a row, and gets its rank. Any other result is
// one row.
func unnest(fields map[string]any) (all []map[string]any) {
	top, ranked := fields["top"].([]any)
	if !ranked {
		return []map[string]any{fields}
	}
	for i, element := range top {
		row, _ := element.(map[string]any) // anything else becomes an unexpected row
		if row != nil {
			row["rank"] = i + 1
		}
		all = append(all, row)
	}
	return all
}
