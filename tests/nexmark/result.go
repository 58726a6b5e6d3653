package nexmark

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Rows counts how often each row occurs. A row is its values, separated by tabs.
type Rows map[string]int

func rowOf(values []any) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = fmt.Sprint(v)
		if _, number := v.(json.Number); number && strings.Contains(texts[i], ".") {
			texts[i] = strings.TrimSuffix(strings.TrimRight(texts[i], "0"), ".")
		}
	}
	return strings.Join(texts, "\t")
}

// Diff returns an error that counts the missing and the unexpected rows, with an example of each.
func (want Rows) Diff(got Rows) error {
	missing, oneMissing := want.surplus(got)
	unexpected, oneUnexpected := got.surplus(want)
	if missing+unexpected == 0 {
		return nil
	}
	return fmt.Errorf("%d rows are missing, such as %q, and %d are unexpected, such as %q", missing, oneMissing, unexpected, oneUnexpected)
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
	// values holds every value of an appending query, and last the last one of each key otherwise.
	values [][]byte
	last   map[string][]byte
}

// NewResult returns an empty result.
func (q Query) NewResult() *Result {
	r := &Result{columns: q.Columns()}
	if q.Updates {
		r.last = map[string][]byte{}
	}
	return r
}

// Add takes the next output record of its key. The result keeps value.
func (r *Result) Add(key, value []byte) {
	switch {
	case r.last == nil:
		r.values = append(r.values, value)
	case value == nil:
		delete(r.last, string(key))
	default:
		r.last[string(key)] = value
	}
}

// Rows decodes the output. A value with the list top stands for one row per element, with its rank.
func (r *Result) Rows() (Rows, error) {
	rows, values := Rows{}, slices.Clip(r.values)
	for _, value := range r.last {
		values = append(values, value)
	}
	for _, value := range values {
		var fields map[string]any
		d := json.NewDecoder(bytes.NewReader(value))
		d.UseNumber()
		if err := d.Decode(&fields); err != nil {
			return nil, fmt.Errorf("result %q: %w", value, err)
		}
		for _, f := range unnest(fields) {
			rows[r.row(f)]++
		}
	}
	return rows, nil
}

func (r *Result) row(fields map[string]any) string {
	values := make([]any, len(r.columns))
	for i, name := range r.columns {
		values[i] = fields[name]
	}
	return rowOf(values)
}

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
