package lower

import (
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
)

// ignoreParseErrors translates a table's option ignore-parse-errors into options of its source s.
// The source drops a record that it cannot decode. If only a field does not fit its type, and the
// source's option null_unless lists that field, the field becomes null and the record stays.
// null_unless works only for JSON and CSV, so it is not set for raw or a schema. The
// columns of a PRIMARY KEY are not listed, because a null there would merge different rows.
func ignoreParseErrors(s section, r *relation.Relation) {
	t := r.Table
	if !t.IgnoresParseErrors {
		return
	}

	s.setDefault("on_error", "drop")
	if t.Format == connector.Raw || connector.SchemaFormat(t.Format) != "" {
		return
	}

	inKey := map[string]bool{}
	for _, part := range r.Key {
		inKey[part.Name] = true
	}
	for _, c := range t.Fields {
		if !inKey[c.Name.Text] {
			s.sub("null_unless").at(c.Name.Pos).set(c.Name.Text, c.Type.String())
		}
	}
}
