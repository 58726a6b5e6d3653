package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/verb"
)

// This file writes the reference's tables for the keys of sources, operators and sinks.

var formNames = map[verb.Form]string{
	verb.String: "string", verb.Strings: "string or list of strings", verb.Map: "map of strings",
	verb.StringOrMap: "string or map of strings", verb.Section: "section",
}

// keyText is what the reference says about a key of a source, an operator or a sink.
type keyText struct {
	// need is a suffix of the name: " (required)", " (verb)" or empty. values describes the allowed
	// values.
	name, need, values, doc string
}

// keyRow is a key of the section at the path parent.
type keyRow struct {
	keyText
	parent string
}

func (r keyRow) generated() bool { return isGenerated(join(r.parent, r.name)) }

func (r keyRow) label() string { return code(join(r.parent, r.name)) + r.need }

// keyRows returns the rows of a key and of the keys below it.
func keyRows(parent string, p property, isVerb bool) []keyRow {
	text := keyText{name: p.Name, values: formNames[p.Form], doc: escape(p.Doc)}
	switch {
	case p.Required:
		text.need = " (required)"
	case isVerb:
		text.need = " (verb)"
	}
	if len(p.Enum) > 0 {
		text.values = words(p.Enum)
	}

	rows := []keyRow{{text, parent}}
	for _, key := range p.Keys {
		rows = append(rows, keyRows(join(parent, p.Name), key, false)...)
	}
	return rows
}

// keyTables writes the tables of the pipeline's keys. It maps each text to the first section that
// has it, so that a key which several sections share is described once.
type keyTables map[keyText]string

// write writes the table of one section. A key that was already described with the same text is
// only referred to. Consecutive keys that refer to the same section share one row.
func (first keyTables) write(b *strings.Builder, title string, rows []keyRow) {
	fmt.Fprintf(b, "\n### %s\n\n| key | value | meaning |\n|---|---|---|\n", title)
	var repeated []string
	for i, r := range rows {
		section, described := first[r.keyText]
		if !described {
			first[r.keyText] = r.parent
			fmt.Fprintf(b, "| %s | %s | %s |\n", r.label(), r.values, r.doc)
			continue
		}

		repeated = append(repeated, r.label())
		if i+1 == len(rows) || first[rows[i+1].keyText] != section {
			fmt.Fprintf(b, "| %s | | As in `%s`. |\n", strings.Join(repeated, ", "), section)
			repeated = nil
		}
	}
}

// splitGenerated separates the keys that users choose from those that the SQL compiler sets.
func splitGenerated(rows []keyRow) (chosen, generated []keyRow) {
	chosen = slices.DeleteFunc(slices.Clone(rows), keyRow.generated)
	return chosen, slices.DeleteFunc(rows, func(r keyRow) bool { return !r.generated() })
}
