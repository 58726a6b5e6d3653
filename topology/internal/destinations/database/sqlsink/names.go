package sqlsink

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// matchFields gives the known fields and the parts of the key their columns. A field without a
// column of exactly its name takes one whose name differs only in case, unless another field has
// taken that column or has exactly its name. matchFields also sets column.known, column.always and
// column.jsonText.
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
		if !hasField(t.target.Key, c.name) {
			delete(t.byName, c.name) // an unknown field of that name must not replace the known one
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

// indexFoldedNames fills t.byFolded. Of columns that differ only in case, just one in lower case
// counts, as it does for an unquoted name in SQL.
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
