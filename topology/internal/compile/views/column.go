package views

import (
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// Each column of a view has a SQL type, which clients see, and a kind, which decides how its values
// compare. For example, 9 comes before 10 with the kind Number, but after 10 with the kind Text. This
// file derives both from the column's type in a SQL script, or from the type that the compiler has
// inferred for it in a pipeline file.

// ofSQL returns a column of a SQL type. For a type that cannot be stored, such as the zero type,
// the column has only its name. A nested type gets no kind.
func ofSQL(name string, t types.Type) viewdef.Column {
	if !t.IsStorable() {
		return viewdef.Column{Name: name}
	}

	c := viewdef.Column{Name: name, Type: t.Declared()}
	switch {
	case t.IsNumber(), t.IsInterval():
		c.Kind = viewdef.Number
	case t.Kind == types.Boolean:
		c.Kind = viewdef.Bool
	case t.IsTimestamp():
		c.Kind = viewdef.Timestamp
	case t.IsScalar():
		c.Kind = viewdef.Text
	}
	return c
}

var sqlKinds = map[schema.Kind]types.Kind{
	schema.Bool: types.Boolean, schema.Int: types.BigInt, schema.Float: types.Double, schema.String: types.String,
	schema.UUID: types.String, schema.Bytes: types.Bytes, schema.Date: types.Date, schema.Time: types.Time,
	schema.Timestamp: types.TimestampLTZ, schema.LocalTimestamp: types.Timestamp,
}

// ofStatic returns a column for a type that the compiler has inferred in a pipeline file. The
// column gets the matching SQL type, if there is one. t may be nil.
func ofStatic(name string, t *scalar.Type) viewdef.Column {
	switch {
	case t == nil:
		return viewdef.Column{Name: name}
	case t.Kind != schema.Decimal:
		inSQL := types.Of(sqlKinds[t.Kind])
		if inSQL.IsTimestamp() {
			inSQL.Precision = max(inSQL.Precision, t.Scale)
		}
		return ofSQL(name, inSQL)
	// The decimal has no known precision, or more digits than SQL allows. So it has no SQL type,
	// and still compares as a number.
	case t.Precision == 0, t.Precision > types.MaxPrecision:
		return viewdef.Column{Name: name, Kind: viewdef.Number}
	}
	return ofSQL(name, types.DecimalOf(t.Precision, t.Scale))
}
