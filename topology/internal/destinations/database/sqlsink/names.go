package sqlsink

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// matchFields finds the column for each part of the key and each known field, and records it in
// t.byName. A field without a column of exactly its name takes one whose name differs only in case,
// unless another field has taken that column or has exactly its name.
//
// matchFields also notes for each column whether it was matched (known), whether a record without
// the field writes NULL to it (always), and which strings it parses if it holds JSON (jsonText).
func (t *table) matchFields() {
	t.indexFoldedNames()

	for _, f := range t.target.Key {
		if i, ok := t.find(f.Name); ok && !slices.Contains(t.key, i) && !t.belongsToOther(i, f, t.target.Key) {
			t.key = append(t.key, i)
			t.byName[f.Name] = i
		}
	}

	taken := map[int]bool{}
	for _, f := range t.target.Fields {
		i, ok := t.find(f.Name)
		if !ok || taken[i] || t.belongsToOther(i, f, t.target.Fields) {
			continue
		}

		c := &t.columns[i]
		// t.byName starts with the name of each column. If the known field ID takes the column id, an
		// undeclared field id must not overwrite it, so that entry goes, unless the key needs it.
		if !hasField(t.target.Key, c.name) {
			delete(t.byName, c.name)
		}
		t.byName[f.Name] = i
		taken[i] = true
		c.known = true
		c.jsonText = jsonTextOf(f.Type)
	}

	for _, i := range t.key {
		t.columns[i].known = true
		t.columns[i].jsonText = noText
	}
	for i := range t.columns {
		c := &t.columns[i]
		c.always = !c.hasDefault && !c.generated && (t.target.Open || c.known)
	}
}

// belongsToOther reports whether column i has exactly the name of one of fields other than f.
func (t *table) belongsToOther(i int, f schema.Field, fields []schema.Field) bool {
	return t.columns[i].name != f.Name && hasField(fields, t.columns[i].name)
}

// indexFoldedNames fills t.byFolded, which finds a column by its name in lower case. If several
// columns differ only in case, it has only the one whose name is all lower case, if there is one.
// An unquoted name in SQL selects the same column.
func (t *table) indexFoldedNames() {
	counts := map[string]int{}
	for _, c := range t.columns {
		counts[sqltable.Fold(c.name)]++
	}

	t.byFolded = map[string]int{}
	for i, c := range t.columns {
		if folded := sqltable.Fold(c.name); counts[folded] == 1 || folded == c.name {
			t.byFolded[folded] = i
		}
	}
}

// find returns the index of the column for a name in any case.
func (t *table) find(name string) (int, bool) {
	if i, ok := t.byName[name]; ok {
		return i, true
	}
	i, ok := t.byFolded[sqltable.Fold(name)]
	return i, ok
}

// names returns a list of columns in SQL.
func (t *table) names(columns []int) string {
	names := make([]string, len(columns))
	for n, i := range columns {
		names[n] = sqltable.Quote(t.columns[i].name)
	}
	return strings.Join(names, ", ")
}
