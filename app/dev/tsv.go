package dev

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/internal/tool/embedded"
)

// addRows adds the lines of a .tsv file: a key, a tab and a value. A line without a tab is a value.
// If any JSON value has a spreadsheet's quoting, the whole file is taken to come from a
// spreadsheet, and its cells are unquoted. Each kind of likely mistake gets one warning.
func (in *Input) addRows(rows []piece, f File, partitions int32) error {
	spreadsheet := f.JSON && slices.ContainsFunc(rows, hasQuotedJSON)
	// The empty string stands for no problem, which needs no warning.
	warned := map[string]bool{"": true}
	for _, row := range rows {
		r := embedded.Record{Partition: in.nextPartition(partitions), Value: row.text}
		if key, value, found := bytes.Cut(row.text, []byte("\t")); found {
			r.Key, r.Value = key, value
		}
		if spreadsheet {
			r.Key, r.Value = unquoteCell(r.Key), unquoteCell(bytes.TrimRight(r.Value, "\t"))
		}
		if problem := rowProblem(r, f); !warned[problem] {
			warned[problem] = true
			in.warn(row.line, problem)
		}
		if err := in.add(row.line, r, given{}); err != nil {
			return err
		}
	}
	return nil
}

// rowProblem describes a likely mistake in the layout of a row. It returns "" if there is none.
func rowProblem(r embedded.Record, f File) string {
	const layout = "a .tsv line is a key, a tab and a value"
	switch {
	case r.Key == nil:
		return "the line has no tab, so its record has no key; " + layout
	case len(bytes.TrimSpace(r.Key)) != len(r.Key):
		return "the key starts or ends with a space, which is part of the key"
	case f.Table && string(bytes.TrimSpace(r.Value)) == "null":
		return `the text null is a value and not a tombstone, so the key stays in the table; ` +
			`to delete it, use --records with {"key":"k","value":null}`
	case f.JSON && bytes.Contains(r.Value, []byte("\t")) && !json.Valid(r.Value):
		return "the line has more than two columns, and the others are part of the value; " + layout
	}
	return ""
}

// hasQuotedJSON reports whether the value of a row is JSON as a spreadsheet saves it: in quotes,
// with its own quotes doubled. Such a value is not valid JSON, so unquoting it is unambiguous.
func hasQuotedJSON(row piece) bool {
	_, value, _ := bytes.Cut(row.text, []byte("\t"))
	value = bytes.TrimRight(value, "\t")
	return bytes.HasPrefix(value, []byte(`"`)) && !json.Valid(value) && json.Valid(unquoteCell(value))
}

// unquoteCell removes a spreadsheet's quoting from a cell. It returns other cells unchanged.
func unquoteCell(cell []byte) []byte {
	inner, opened := bytes.CutPrefix(cell, []byte(`"`))
	inner, closed := bytes.CutSuffix(inner, []byte(`"`))
	// In a quoted cell, every inner quote is doubled.
	if !opened || !closed || bytes.Count(inner, []byte(`"`)) != 2*bytes.Count(inner, []byte(`""`)) {
		return cell
	}
	return append([]byte{}, bytes.ReplaceAll(inner, []byte(`""`), []byte(`"`))...) // empty, not null
}
