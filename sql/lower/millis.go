package lower

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Event time has milliseconds, but a column such as TIMESTAMP(6) has more digits. Its type is then
// called fine. This file has the parts of the lowering that deal with those digits.

// inMillis lowers the script again with all timestamps held in milliseconds, so that a job whose
// state has that form can continue. It returns nil if the result equals p, or if the script is not
// valid in that form.
func inMillis(text syntax.Source, known catalog.Catalog, p *Pipeline) *Pipeline {
	known.InMillis = true
	other := Job(text, &known, new(syntax.Report))
	if other == nil || reflect.DeepEqual(other.Root, p.Root) {
		return nil
	}
	return other
}

// firstByAllDigits makes a deduplication break ties within a millisecond by the further digits of
// its time column.
func firstByAllDigits(o section, k *relation.Rank) {
	i := slices.IndexFunc(k.By, func(t relation.Term) bool { return t.Value.Type.Fine })
	// If the operator has the YAML key "order", as in order: arrival, it does not sort by event
	// time, and so has no such ties.
	if k.Kind == relation.First && i >= 0 && o.index("order") < 0 {
		o.sub("deduplicate").setList("then_by", expression(k.By[i].Value.FullText()))
	}
}

// mayExceedDigits reports whether the schema or the destination of t may keep fewer digits of a
// second than the job writes. The caller then tells the sink to cut off the excess digits, instead
// of refusing the record. For an Avro table, that depends on the declared column types. For a
// destination, it depends on the expressions that compute the columns.
func (l *lowering) mayExceedDigits(t *tabledef.Table) bool {
	if t.Format == connector.Avro || t.KeyFormat == connector.Avro {
		return slices.ContainsFunc(t.Columns, func(c syntax.ColumnDef) bool { return c.Type.HoldsFine() })
	}

	isFine := func(c relation.Column) bool {
		return c.Value.Contains(func(e *expr.Expr) bool { return e.Type.HoldsFine() })
	}
	return t.Destination != nil && !t.IsAPI() && slices.ContainsFunc(l.Outputs, func(out *relation.Output) bool {
		return out.Target == t && slices.ContainsFunc(out.Relation.Columns, isFine)
	})
}
