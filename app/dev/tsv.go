package dev

import (
	"bytes"
	"encoding/json"

	"github.com/weirstream/weir/internal/tool/embedded"
)

// addRows adds the lines of a .tsv file: a key, a tab and a value. A line without a tab is a value.
// Each kind of likely mistake gets one warning.
func (in *Input) addRows(rows []piece, f File, partitions int32) error {
	// The empty string stands for no problem, which needs no warning.
	warned := map[string]bool{"": true}
	for _, row := range rows {
		r := embedded.Record{Partition: in.nextPartition(partitions), Value: row.text}
		if key, value, found := bytes.Cut(row.text, []byte("\t")); found {
			r.Key, r.Value = key, value
		}
		if f.JSON && bytes.HasPrefix(r.Value, []byte(`"{""`)) {
			return in.errorf(row.line, "the value has the quotes of a spreadsheet; remove the outer ones, "+
				`and write " for ""`)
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
