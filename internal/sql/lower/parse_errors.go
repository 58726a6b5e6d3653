package lower

import (
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/relation"
)

// ignoreParseErrors sets the keys of a source for the option ignore-parse-errors. The source drops
// a record that it cannot decode. Except in the formats raw and Avro, a single field that does not
// fit its type becomes null instead, which null_unless asks for. The columns of a PRIMARY KEY are
// left out of that, because a null there would merge different rows.
func ignoreParseErrors(s section, r *relation.Relation) {
	t := r.Table
	if !t.IgnoresParseErrors {
		return
	}

	s.setDefault("on_error", "drop")
	if t.Format == connector.Raw || t.Format == connector.Avro {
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
