package inserts

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// By default the sink refuses a null for a NOT NULL column, which needs no step and no state. The
// values ERROR and DROP of table.exec.sink.not-null-enforcer add a filter instead, on which the state
// of a running job can depend.

// hasNullFilter reports whether a filter enforces the NOT NULL of t. A given Protobuf schema could turn
// a null into 0, so its table has the filter even with IGNORE, and for a key that is not declared.
func hasNullFilter(b *clause.Builder, t *tabledef.Table) bool {
	return b.Session.OnNull != "" && b.Session.OnNull != connector.WriteNull ||
		t.Format == connector.Protobuf && t.NamesSchema()
}

// requireValues lists in out the columns for which its sink refuses a null. Those are declared NOT
// NULL, or in a PRIMARY KEY that the script states. assigned has the value of each column of t.
func requireValues(b *clause.Builder, s *syntax.Insert, out *relation.Output, assigned []relation.Column) {
	t := out.Target
	if b.Session.OnNull != "" || hasNullFilter(b, t) || t.Stream != "" {
		return
	}

	for i, column := range assigned {
		def, inKey := t.Columns[i], slices.Contains(t.KeyIndexes, i)
		isPrimary := inKey && t.Definition.PrimaryKey != nil && !t.Definition.DerivesKey
		switch {
		case column.Value == nil, !def.NotNull && !isPrimary:
		case column.Value.Type.Kind == types.Null:
			b.Errorf(s.Table.Pos, "the column %s of %s is NOT NULL, and each row has null for it; give it a value, "+
				"or SET 'table.exec.sink.not-null-enforcer' = 'IGNORE' to write the null", def.Name.Text, t.Name)
		case !inKey, t.Trial != "":
			out.NotNull = append(out.NotNull, t.WrittenField(def))
		// A raw key is its column, and null is never valid for a whole key.
		case t.KeyFormat != connector.Raw:
			out.KeyNotNull = append(out.KeyNotNull, t.NameInKey(i))
		}
	}
}

// enforceNotNull returns r with a filter that drops or refuses each row that has a null for a NOT
// NULL column of t, if hasNullFilter. A PRIMARY KEY implies NOT NULL.
func enforceNotNull(b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation) *relation.Relation {
	if !hasNullFilter(b, t) {
		return r
	}

	checked := b.SelectAll(r, "")
	checked.Previously = r.Previously
	var conditions []*expr.Expr
	for i, column := range assign(b, s, t, checked) {
		def := t.Columns[i]
		inPrimaryKey := t.Definition.PrimaryKey != nil && slices.Contains(t.KeyIndexes, i)
		// A column without a Value is not written, such as a computed one.
		if column.Value == nil || !def.NotNull && !inPrimaryKey {
			continue
		}

		at := s.Table.Pos
		isNull := b.Apply(at, "IS NULL", column.Value)
		if b.Session.OnNull == connector.DropNull {
			conditions = append(conditions, b.Apply(at, "NOT", isNull))
		} else {
			conditions = append(conditions, b.Apply(at, "REFUSE_NULL", isNull, expr.StringLiteral(t.Name+"."+def.Name.Text)))
		}
	}
	if conditions == nil {
		return r
	}

	checked.Query.Where = bind.AllTrue(b.Binder, conditions)
	checked.Query.DropsNulls = b.Session.OnNull == connector.DropNull
	b.Project(checked, r.Columns)
	return checked
}
