package inserts

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// The rows of a query can have one key, such as that of its GROUP BY, while the target table
// declares another PRIMARY KEY. If both identify the same rows, the sink just encodes the key.
// Otherwise several rows may share a key of the target, and this file adds a step that keeps the
// latest one.

// insertChanges writes the changing rows of r under the PRIMARY KEY of t. The columns of r must fit t.
func insertChanges(b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation) *relation.Output {
	if r = withReleasedKeyStep(b, s, t, r); r == nil {
		return nil
	}

	at, assigned := s.Table.Pos, assign(b, s, t, r)
	equal := analysis.EqualitiesOf(r)
	if keysAgree(t, r, assigned, equal) {
		fromKey := func(c relation.Column) *expr.Expr { return equal.KeyPartsIn(r.Key, c)[0] }
		return write(b, at, t, r, assigned, sinkKey(b, t, assigned, fromKey))
	}

	// The step below keeps one row for each key, whatever its topic. If a column chooses the topic,
	// rows for different topics would replace each other. ON CONFLICT DO DEDUPLICATE accepts that.
	if slices.ContainsFunc(t.Columns, choosesTopic) && s.OnConflict.Text != syntax.Deduplicate &&
		!keysDiffer(t, r, assigned) {
		b.Errorf(at, "the PRIMARY KEY of %s holds across all its topics, so rows with one key would delete each other; "+
			"add the columns that choose the topic to that key", t.Name)
		return nil
	}

	// The new step has its own columns, so assign runs again. Its records already have the key of t,
	// so write needs no expression for the key.
	r = lastRowByKey(b, t, r, assigned)
	return write(b, at, t, r, assign(b, s, t, r), nil)
}

// keysAgree reports whether each row of r has a key of its own in t, which never changes. Each
// column of t's key must follow from the key of r without rounding, and together they must
// determine that key. equal tells which columns of r are known to be equal.
func keysAgree(t *tabledef.Table, r *relation.Relation, assigned []relation.Column, equal analysis.Equalities) bool {
	var reads []unique.Read
	for _, i := range t.KeyIndexes {
		parts := equal.KeyPartsIn(r.Key, assigned[i])
		if parts == nil || t.RoundsInKey(i) {
			return false
		}
		for _, part := range parts {
			reads = append(reads, relation.Column{FromKey: part}.KeyRead(t.Columns[i].Type))
		}
	}
	return r.Key.IsDeterminedBy(reads)
}

// lastRowByKey returns a query with the latest row of in for each key of t. It groups by the key in
// the form that the sink writes. So two values that become equal in the type of the key column, as by
// rounding, share a row.
//
// UniqueKey promises that no two rows share a key of t. The compiler then need not keep the order
// of the rows to tell which is the latest. KeyForm is ForeignKey, which means that the key has none
// of the layouts that the planner knows, here because it has that of the sink. If the user has
// renamed the query, Previously is its old name, and the step gets a matching old name to find its
// state by.
func lastRowByKey(
	b *clause.Builder, t *tabledef.Table, in *relation.Relation, assigned []relation.Column,
) *relation.Relation {
	const role = "-by-key"
	key := sinkKey(b, t, assigned, func(c relation.Column) *expr.Expr { return c.Read })

	r := &relation.Relation{Name: in.Name + role, Pos: in.Pos, Columns: slices.Clone(in.Columns)}
	r.Rank = &relation.Rank{
		Kind: relation.Rekey, Input: in, Limit: 1, Fields: relation.SortedByField(in.Columns), Key: key, LatestWins: true,
	}
	r.Rank.UniqueKey = keysDiffer(t, in, assigned) && !slices.ContainsFunc(t.KeyIndexes, t.RoundsInKey)
	r.Facts = relation.Facts{Updating: true, Timed: in.Timed, Branches: in.Branches, KeyForm: relation.ForeignKey}
	for _, name := range t.KeyNames() {
		r.Key = append(r.Key, relation.HiddenPart(name))
	}
	if in.Previously != "" {
		r.Previously = in.Previously + role
	}

	result := b.SelectAll(r, "")
	b.Project(result, r.Columns)
	return result
}

// sinkKey returns the expression that computes the Kafka key of a record of t, or nil if t has no
// key columns. source returns the expression that reads an assigned column, for example from the
// fields of the record or from its present key.
func sinkKey(
	b *clause.Builder, t *tabledef.Table, assigned []relation.Column, source func(relation.Column) *expr.Expr,
) *expr.Expr {
	// members has a name and a value for each column. A raw key has one column, and is its bare
	// value.
	var members []*expr.Expr
	for _, i := range t.KeyIndexes {
		value := source(assigned[i])
		if value == nil { // the INSERT leaves the column out
			value = assigned[i].Value
		}

		value = toColumn(b, value, t.Columns[i].Type, t.KeyFormat)
		if t.RoundsInKey(i) {
			value = tabledef.RoundToFloat32(b.Binder, t.Pos, value)
		}
		// The column gets its JSON form, unless an Avro schema that is derived from the columns takes
		// it as it is. The function write does the same for the columns of the record's value.
		if t.KeyFormat != connector.Avro || t.NamesKeySchema() || !derivedSchemaTakes(value.Type) {
			value = Written(b, t.ForSchemaText("key_schema", value), t.ISOKey)
		}
		members = append(members, expr.StringLiteral(t.NameInKey(i)), value)
	}

	switch {
	case members == nil:
		return nil
	case t.KeyFormat == connector.Raw:
		return b.Place(t.Pos, members[1])
	}
	return b.Apply(t.Pos, "KEY_OBJECT", members...)
}

// withReleasedKeyStep adds the step with which stored plans give a regular join or a top-N the key
// of t. Running jobs have the state of that step, so it must stay. The result is r for other
// queries, and nil after an error.
func withReleasedKeyStep(
	b *clause.Builder, s *syntax.Insert, t *tabledef.Table, r *relation.Relation,
) *relation.Relation {
	assigned := assign(b, s, t, r)
	if r.KeyForm == relation.PairKey { // r has the key of a regular join
		return byPrimaryKey(b, s.Table.Pos, t, r, assigned)
	}
	return cmp.Or(withOwnKey(b, s, t, r, assigned), r)
}

// keysDiffer reports whether no two rows of r can have the same key in t. That key may still change
// with an update of the row, or be computed as in 'shop-' || id.
func keysDiffer(t *tabledef.Table, r *relation.Relation, assigned []relation.Column) bool {
	var reads []unique.Read
	for _, i := range t.KeyIndexes {
		switch c, as := assigned[i], t.Columns[i].Type; {
		case c.FromKey != nil:
			reads = append(reads, c.KeyRead(as))
		// A column such as 'shop-' || id stands for id, if the conversion to the column's type
		// keeps different values apart.
		case c.SpellsKey != nil && r.Query != nil && unique.KeepsApart(c.Value.Type, as):
			reads = append(reads, unique.Read{Path: []string{c.SpellsKey.Text}})
		}
	}
	return r.Key.IsDeterminedBy(reads)
}
