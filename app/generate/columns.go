package generate

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/sql/tabledef"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// columns has the SQL types of a source that comes from a script. The compiled source may declare
// its fields with the type any, which would not tell what to generate.
type columns struct {
	// fields are in the value of a record, and key has the members of its key.
	fields, key map[string]types.Type
	// rawKey is true if the key is the text of its only member. unique is true if the source is a
	// table, which has one row for each key.
	rawKey, unique bool
	// csvKey has the members of a CSV key in order, and is otherwise nil.
	csvKey []types.Member
	// prefix is put before the name of a member of the key to get the name of its column.
	prefix string
	// rawValue is the format of package fixedwidth that the table's values have, or "".
	rawValue string
}

// columnsOf takes the columns from the CREATE TABLE of a script. table is nil if there is no
// script, as for the pipeline file that EXPLAIN prints. The types then come only from the SQL
// expressions of the pipeline and the options of the source.
func columnsOf(spec *topology.Spec, source *topology.SourceSpec, table *tabledef.Table) columns {
	c := columns{unique: source.Table == "true"}
	c.fields, c.key = statedTypes(spec, source)
	options := verb.Arg{Items: source.Decoding}
	if options.Get("key_format").Text == "csv" {
		c.csvKey = parseType(options.Get("key_type").Text).Members()
	}

	if table != nil {
		c.prefix = table.KeyPrefix
		c.rawValue = table.RawEncoding()
		for _, def := range table.Fields {
			c.fields[def.Name.Text] = def.Type
		}
		for _, def := range table.KeyColumns() {
			c.key[def.Name.Text] = def.Type
		}
		c.rawKey = table.KeyFormat == connector.Raw
		return c
	}

	c.rawKey = fixedwidth.IsFormat(options.Get("key_format").Text)
	if t := parseType(options.Get("key_type").Text); t.Kind == types.Struct {
		for _, m := range t.Members() {
			c.key[m.Name] = m.Type
		}
	}
	for _, name := range options.Get("primary_key").Items {
		c.key[name.Text] = c.fields[name.Text]
	}
	return c
}

// refine gives the untyped fields of a record their SQL types. A decimal without a precision counts
// as untyped.
func (c columns) refine(record *schema.Type) {
	for i, f := range record.Fields {
		t, known := c.fields[f.Name]
		if known && (f.Type.Kind == schema.Any || f.Type.Kind == schema.Decimal && f.Type.Precision == 0) {
			record.Fields[i].Type = sqlcolumns.SchemaType(t)
		}
	}
}

// keyOf returns the key for a row, which may be nil. A key column normally takes its value from the
// row, and values.keyPart makes one up if the row lacks it.
//
// If the source is a table, values.keyPart provides every key column of a known type. If the row
// has that column too, it gets the same value. The keys of a table thus cycle through the values
// that the fields of other sources have, so that joins match.
func (c columns) keyOf(row map[string]any, v *values) ([]byte, error) {
	key := map[string]any{}
	for i, name := range slices.Sorted(maps.Keys(c.key)) {
		value, inRow := row[c.prefix+name]
		t := sqlcolumns.SchemaType(c.key[name])
		if !inRow || c.unique && t.Kind != schema.Any {
			value = v.keyPart(name, t, i)
		}
		if inRow {
			row[c.prefix+name] = value
		}

		if c.rawKey {
			return fmt.Append(nil, value), nil
		}
		key[name] = value
	}
	if c.csvKey == nil {
		return json.Marshal(key)
	}

	var cells []string
	for _, m := range c.csvKey {
		cells = append(cells, `"`+strings.ReplaceAll(fmt.Sprint(key[m.Name]), `"`, `""`)+`"`)
	}
	return []byte(strings.Join(cells, ",")), nil
}
