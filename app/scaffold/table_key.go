package scaffold

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/connector"
)

// tableKey tells how a table reads the keys of its records. The zero value does not read them.
type tableKey struct {
	columns []string
	format  string
	// isSeparate is true if the values lack the columns. prefix is 'key.fields-prefix'.
	isSeparate bool
	prefix     string
}

func (k tableKey) hasSchema() bool { return connector.SchemaFormat(k.format) != "" }

// findKey sets t.key. Values often repeat the key of their record, and the table then uses those
// columns for the key. For a key that is an object, they are the columns with the names of its
// members. For a plain key, exactly one column must equal it. A key that the values do not repeat
// gets columns of its own. The table does not read the keys at all if a sampled record has none.
func (t *Table) findKey(rows []sampledRow) {
	if slices.ContainsFunc(rows, func(r sampledRow) bool { return r.key.Form == tail.Null }) {
		return
	}
	members, format := t.keyMembers(rows)
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}

	switch same := t.columnsEqualToKey(rows); {
	case names != nil && t.repeatsKey(rows, names):
		t.key = tableKey{columns: names, format: format}
	case len(same) == 1 && !same[0].Type.IsInteger():
		t.key = tableKey{columns: []string{same[0].Name}, format: connector.Raw}
	// The key is the text of an integer column, which the CSV format parses.
	case len(same) == 1:
		t.key = tableKey{columns: []string{same[0].Name}, format: connector.CSV}
	// A table of change events, or one that a pipeline file must decode (NeedsPipeline), takes its
	// key from its rows. So it gets no separate key columns.
	case t.isDebezium(), t.NeedsPipeline():
	case names != nil:
		t.addKeyColumns(members, format)
	case slices.ContainsFunc(rows, func(r sampledRow) bool { return r.key.Form != tail.Text }):
		t.addRawKey(types.Bytes)
	case len(rows) > 0:
		t.addRawKey(types.String)
	}
}

// keyMembers returns the members and the 'key.format' of keys that are objects, and nil for others.
// JSON keys count only if all of them have the same members, and a script can list those names.
func (t *Table) keyMembers(rows []sampledRow) (members []column, format string) {
	if t.keyType != nil {
		return schemaColumns(t.keys.Format, t.keyType), registryFormats[t.keys.Format]
	}

	var objects [][]byte
	for _, r := range rows {
		objects = append(objects, r.key.Bytes)
		if membersOf(r.key.Bytes) == nil {
			return nil, ""
		}
	}
	for _, s := range observe(objects) {
		if s.records < len(objects) || !isKeyName(s.name) || s.mayBeData(len(objects)) {
			return nil, ""
		}
		members = append(members, s.keyColumn())
	}
	return members, connector.JSON
}

// isKeyName reports whether 'key.fields' can list a name.
func isKeyName(name string) bool { return isColumnName(name) && !strings.Contains(name, ";") }

// membersOf returns nil unless text is a JSON object.
func membersOf(text []byte) (members map[string]json.RawMessage) {
	_ = json.Unmarshal(text, &members) // an error leaves the map nil
	return members
}

func (t *Table) hasColumn(name string) bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return c.Name == name })
}

// repeatsKey reports whether the named members of the keys are columns with the same values.
func (t *Table) repeatsKey(rows []sampledRow, names []string) bool {
	if slices.ContainsFunc(names, func(name string) bool { return !t.hasColumn(name) }) {
		return false
	}
	// Debezium may write keys and values with different Kafka Connect converters, so equal values
	// can have different bytes. Only the names are compared then.
	if t.isDebezium() {
		return true
	}

	return !slices.ContainsFunc(rows, func(r sampledRow) bool {
		key, value := membersOf(r.key.Bytes), membersOf(r.object)
		return value != nil && slices.ContainsFunc(names, func(n string) bool { return !bytes.Equal(key[n], value[n]) })
	})
}

// columnsEqualToKey returns the strings, integers and variants whose text is the key of every row.
func (t *Table) columnsEqualToKey(rows []sampledRow) []column {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r sampledRow) bool { return r.object == nil })
	// A table reads keys that have a schema with it, so they cannot be read as the text of a
	// column. Change events, and tables behind a pipeline file, take their keys from their rows
	// instead.
	hasSchema := t.keyType != nil && !t.NeedsPipeline() && !t.isDebezium()
	if len(rows) == 0 || hasSchema {
		return nil
	}

	same := slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool {
		return !isKeyName(c.Name) || c.Type.Kind != types.String && c.Type.Kind != types.Variant && !c.Type.IsInteger()
	})
	for _, r := range rows {
		key, value := string(r.key.Bytes), membersOf(r.object)
		// The key has been decoded to JSON, so a string has quotes.
		if t.Envelope != "" || r.key.HasSchema {
			key = textOf(r.key.Bytes)
		}
		same = slices.DeleteFunc(same, func(c column) bool { return textOf(value[c.Name]) != key })
	}
	return same
}

// textOf returns the content of a JSON string, and any other text as it is.
func textOf(value []byte) string {
	text := string(value)
	_ = json.Unmarshal(value, &text) // an error leaves text as it is
	return text
}

func (t *Table) addRawKey(kind types.Kind) {
	t.addKeyColumns([]column{newColumn("record_key", types.Of(kind))}, connector.Raw)
}

// addKeyColumns puts columns that only the key has before the others. It gives their names a prefix
// if the values have a column of the same name.
func (t *Table) addKeyColumns(members []column, format string) {
	t.key = tableKey{format: format, isSeparate: true}
	for slices.ContainsFunc(members, func(m column) bool { return t.hasColumn(t.key.prefix + m.Name) }) {
		t.key.prefix += "key_"
	}

	for i, m := range members {
		m.Name = t.key.prefix + m.Name
		t.key.columns = append(t.key.columns, m.Name)
		t.columns = slices.Insert(t.columns, i, m)
	}
}

// keyColumn returns the column for s, a member that was seen in the sampled JSON keys.
func (s *seen) keyColumn() column {
	c := newColumn(s.name, s.sqlType(0, types.String))
	c.losesDigits = c.Type.Holds(types.Decimal)
	c.forms = s.formsAs(c.Type)
	return c
}

// keepKeysApart declares a column of the PRIMARY KEY as STRING if its type could merge different rows.
// It also replaces a VARIANT in any key, because that type has no equality.
func (t *Table) keepKeysApart() {
	for i, c := range t.columns {
		if c.withoutVariant != nil && slices.Contains(t.key.columns, c.Name) {
			t.columns[i] = *c.withoutVariant
		}
		if c.losesDigits && t.hasPrimaryKey() && slices.Contains(t.key.columns, c.Name) {
			t.columns[i] = newColumn(c.Name, types.Of(types.String))
			t.columns[i].note = c.Type.Declared() + " could merge different keys"
		}
	}
}
