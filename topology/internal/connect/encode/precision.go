package encode

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// withPrecisions returns a copy of t in which each decimal without a precision takes its precision
// and scale from the same place in static. static is the type that the compiler has inferred for
// the expressions, and may be nil. An Avro schema cannot be derived without those two numbers.
func withPrecisions(t *schema.Type, static *scalar.Type) *schema.Type {
	if t == nil || static == nil || t.Kind != static.Kind {
		return t
	}
	filled := *t
	if t.Kind == schema.Decimal && t.Precision == 0 {
		filled.Precision, filled.Scale = static.Precision, static.Scale
	}
	filled.Element, filled.Fields = withPrecisions(t.Element, static.Element), slices.Clone(t.Fields)
	for i, f := range t.Fields {
		filled.Fields[i].Type = withPrecisions(f.Type, static.Field(f.Name))
	}
	return &filled
}
