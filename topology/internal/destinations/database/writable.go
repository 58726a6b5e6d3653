package database

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

// checkLimits reports a key or a table with more columns than the database allows. A key column
// that is no field of the values counts as a further column.
func (d dialect) checkLimits(c *verb.Compiler, given verb.Arg, t *sqltable.Spec) {
	if len(t.Key) > d.maxKeyColumns {
		c.Errorf(given.Get("key"), "has %d columns, expected at most %d", len(t.Key), d.maxKeyColumns)
	}

	columns := len(t.Fields)
	for _, part := range t.Key {
		if kind.IndexOfField(t.Fields, part.Name) < 0 {
			columns++
		}
	}
	if columns > d.maxColumns {
		c.Errorf(given, "the table needs %d columns, but can have at most %d; nest some fields with a map",
			columns, d.maxColumns)
	}
}

// checkCreatedTypes applies if Weir creates the table. It reports each entry of the option
// "fields" that gives a column a type that no value of its field fits. t.Fields begins with the
// fields in written, in the same order.
func (d dialect) checkCreatedTypes(c *verb.Compiler, fields verb.Arg, t *sqltable.Spec, written []schema.Field) {
	if !t.Create {
		return
	}

	for _, a := range fields.Items {
		i := kind.IndexOfField(written, a.Name)
		if i >= 0 && !d.fitsCreatedColumn(written[i].Type.Kind, t.Fields[i].Type) {
			c.Errorf(a, "no value of this field fits a column of type %s; "+
				"change the type, or convert the field with a map", a.Text)
		}
	}
}

// fitsCreatedColumn reports whether any value of a kind could go into the column that the sink creates
// for a type. A number could go into a time, for example, but a boolean never could.
func (d dialect) fitsCreatedColumn(value schema.Kind, column *schema.Type) bool {
	asJSON := []schema.Kind{schema.Any, schema.Record, schema.Map}
	switch to := column.Kind; {
	// A value of unknown kind may fit anywhere, and a column of text or JSON takes any value.
	case value == schema.Any, value == to, to == schema.String, slices.Contains(asJSON, to):
		return true
	// The value is no list, so it does not fit an array. But the column is an array only if the
	// database has arrays and the elements are scalars. Otherwise it is JSON.
	case to == schema.List:
		element := kind.OrAny(column.Element).Kind
		return !d.hasArrays || element == schema.List || slices.Contains(asJSON, element)
	case value == schema.Int, value == schema.Float, value == schema.Decimal:
		return to != schema.Bytes && to != schema.UUID
	}
	// The column has another scalar type. Text and times may convert to it, and booleans and nested
	// values never do.
	return value != schema.Bool && value != schema.List && !slices.Contains(asJSON, value)
}

// checkSingleKeyColumn reports a sink that names one key column, although its input has a key of
// several parts, such as (shop, day). The column then gets that key as a list. If the records also
// have a field of that name, such as the number shop, the two could never be equal.
//
// A text field is accepted, because it may hold the text of the whole key. That exception is only for
// a key that comes with the input, not for one that the sink sets itself (Rekeyed).
func checkSingleKeyColumn(c *verb.Compiler, key verb.Arg, written []schema.Field, sink *kind.Sink) {
	if len(key.Items) != 1 {
		return
	}

	field := kind.IndexOfField(written, key.Items[0].Text)
	if field < 0 || slices.Contains([]schema.Kind{schema.Any, schema.List}, written[field].Type.Kind) {
		return
	}

	for _, in := range sink.Inputs {
		parts := in.KeyParts
		mayHoldTheKey := written[field].Type.Kind == schema.String && !in.Rekeyed
		if len(parts) > 1 && !mayHoldTheKey {
			c.Errorf(key, "has 1 column, but the key of %s has %d parts; name a column for each part",
				in.From, len(parts))
		}
	}
}

// checkOtherTables reports a table to which one sink writes its rows, and another its rejects. It
// compares t with the tables of the earlier sinks of the same kind T. sameDatabase reports whether
// such a sink writes to the database of t.
func checkOtherTables[T kind.Compiled](c *kind.Compiler, given verb.Arg, t *sqltable.Spec, sameDatabase func(T) bool) {
	for _, s := range c.Earlier {
		if other, sameKind := s.Compiled.(T); !sameKind || !sameDatabase(other) {
			continue
		}
		other := s.Compiled.Describe().Table
		if other.HasRejects() && other.Rejects == t.Table || t.HasRejects() && other.Table == t.Rejects {
			c.Values.Errorf(given, "of this sink and sink %s, the table of one takes the rejects of the other; "+
				"name another table in rejects", s.Sink)
		}
	}
}
