package dev

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/internal/embedded"
)

// addRows adds the lines of a .tsv file: a key, a tab and a value. A line without a tab is a value.
func (in *Input) addRows(rows []piece, isJSON bool, partitions int32) error {
	spreadsheet := isJSON && slices.ContainsFunc(rows, hasQuotedJSON)
	warnedTab, warnedSpace := false, false
	for _, row := range rows {
		r := embedded.Record{Partition: in.nextPartition(partitions), Value: row.text}
		if key, value, found := bytes.Cut(row.text, []byte("\t")); found {
			r.Key, r.Value = key, value
		}
		if spreadsheet {
			r.Key, r.Value = unquoteCell(r.Key), unquoteCell(bytes.TrimRight(r.Value, "\t"))
		}
		switch {
		case r.Key == nil && !warnedTab:
			warnedTab = true
			in.warn(row.line, "the line has no tab, so its record has no key; a .tsv line is a key, a tab and a value")
		case len(bytes.TrimSpace(r.Key)) != len(r.Key) && !warnedSpace:
			warnedSpace = true
			in.warn(row.line, "the key starts or ends with a space, which is part of the key")
		}
		if err := in.add(row.line, r); err != nil {
			return err
		}
	}
	return nil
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
	if !opened || !closed || bytes.Count(inner, []byte(`"`)) != 2*bytes.Count(inner, []byte(`""`)) {
		return cell
	}
	return append([]byte{}, bytes.ReplaceAll(inner, []byte(`""`), []byte(`"`))...) // empty, not null
}
