package check

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// The limits of PostgreSQL for the columns of a table and of an index.
const maxPostgresColumns, maxPostgresKeyColumns = 1600, 32

func checkPostgresLimits(c *verb.Compiler, given verb.Arg, t *postgres.Target) {
	if len(t.Key) > maxPostgresKeyColumns {
		c.Errorf(given.Get("key"), "has %d columns, expected at most %d", len(t.Key), maxPostgresKeyColumns)
	}

	columns := len(t.Fields)
	for _, part := range t.Key {
		if indexOfField(t.Fields, part.Name) < 0 {
			columns++
		}
	}
	if columns > maxPostgresColumns {
		c.Errorf(given, "the table needs %d columns, but can have at most %d; nest some fields with a map",
			columns, maxPostgresColumns)
	}
}

// checkCreatedTypes reports each entry of fields whose column would refuse all values of its field.
func checkCreatedTypes(c *verb.Compiler, fields verb.Arg, t *postgres.Target, written []schema.Field) {
	if !t.Create {
		return
	}

	for _, a := range fields.Items {
		i := indexOfField(written, a.Name)
		if i >= 0 && !fitsCreatedColumn(written[i].Type.Kind, t.Fields[i].Type) {
			c.Errorf(a, "no value of this field fits a column of type %s; "+
				"change the type, or convert the field with a map", a.Text)
		}
	}
}

func fitsCreatedColumn(value schema.Kind, column *schema.Type) bool {
	asJSON := []schema.Kind{schema.Any, schema.Record, schema.Map}
	switch kind := column.Kind; {
	case value == schema.Any, value == kind, kind == schema.String, slices.Contains(asJSON, kind):
		return true
	case kind == schema.List: // only a list of scalars becomes an array
		element := orAny(column.Element).Kind
		return element == schema.List || slices.Contains(asJSON, element)
	case value == schema.Int, value == schema.Float, value == schema.Decimal:
		return kind != schema.Bytes && kind != schema.UUID
	}
	return value != schema.Bool && value != schema.List && !slices.Contains(asJSON, value)
}

// checkSingleKeyColumn reports a key of several parts whose only column also takes a field that is
// never equal to a list.
func checkSingleKeyColumn(c *verb.Compiler, key verb.Arg, written []schema.Field, g *dag.Graph, sink *dag.SinkNode) {
	if len(key.Items) != 1 {
		return
	}

	field := indexOfField(written, key.Items[0].Text)
	if field < 0 || slices.Contains([]schema.Kind{schema.Any, schema.List}, written[field].Type.Kind) {
		return
	}

	for i, from := range sink.From {
		in := &sink.Inputs[i]
		parts := g.Stream(from).Lineage.KeyPartsAfter(in.Key, in.Shape.Types)
		mayHoldTheKey := written[field].Type.Kind == schema.String && in.Key == nil
		if len(parts) > 1 && !mayHoldTheKey {
			c.Errorf(key, "has 1 column, but the key of %s has %d parts; name a column for each part", from, len(parts))
		}
	}
}

// checkOtherTables reports a table that one sink writes rows to, and another its rejects.
func checkOtherTables(c *verb.Compiler, given verb.Arg, t *postgres.Target, g *dag.Graph) {
	if t.URL.Reveal() == "" || t.Table.Table == "" {
		return
	}

	for _, s := range g.ReadingBack() {
		other := s.Postgres
		if other == nil || other.Table.Table == "" || other.URL.Reveal() != t.URL.Reveal() {
			continue
		}
		if other.Rejects == t.Table || other.Table == t.Rejects {
			c.Errorf(given, "of this sink and sink %s, the table of one takes the rejects of the other; "+
				"name another table in rejects", s.Name)
		}
	}
}
