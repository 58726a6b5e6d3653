package encode

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// withPrecisions returns t, in which each decimal without a precision has that of the static type.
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
