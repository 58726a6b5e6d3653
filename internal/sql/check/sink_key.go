package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// insertChanges writes the changing rows of r under the PRIMARY KEY of t. The columns of r must fit t.
func insertChanges(b *builder, s *syntax.Insert, t *Table, r *Relation) *Output {
	if r = withReleasedKeyStep(b, s, t, r); r == nil {
		return nil
	}

	at, assigned := s.Table.Pos, assign(b, s, t, r)
	equal := equalitiesOf(r)
	if keysAgree(t, r, assigned, equal) {
		fromKey := func(c Column) *Expr { return equal.keyPartsIn(r.Key, c)[0] }
		return write(b, at, t, r, assigned, sinkKey(b, t, assigned, fromKey))
	}

	r = lastRowByKey(b, t, r, assigned)
	return write(b, at, t, r, assign(b, s, t, r), nil)
}

// keysAgree reports whether each row of r has a key of its own in t, which never changes.
func keysAgree(t *Table, r *Relation, assigned []Column, equal equalities) bool {
	var reads []unique.Read
	for _, i := range t.key {
		parts := equal.keyPartsIn(r.Key, assigned[i])
		if parts == nil || t.roundsInKey(i) {
			return false
		}
		for _, part := range parts {
			reads = append(reads, Column{fromKey: part}.keyRead(t.columns[i].Type))
		}
	}
	return r.Key.isDeterminedBy(reads)
}

// lastRowByKey returns a query with the latest row of in for each key of t. Its records have that key
// as it is written, so values that a column's type makes equal share a row.
func lastRowByKey(b *builder, t *Table, in *Relation, assigned []Column) *Relation {
	const role = "-by-key"
	key := sinkKey(b, t, assigned, func(c Column) *Expr { return c.read })

	r := &Relation{Name: in.Name + role, Pos: in.Pos, Columns: slices.Clone(in.Columns)}
	r.Rank = &Rank{Kind: Rekey, Input: in, Limit: 1, Fields: sortedByField(in.Columns), Key: key, LatestWins: true}
	r.Rank.UniqueKey = keysDiffer(t, in, assigned) && !slices.ContainsFunc(t.key, t.roundsInKey)
	r.Facts = Facts{Updating: true, Timed: in.Timed, branches: in.branches, keyForm: foreignKey}
	for _, name := range t.KeyNames() {
		r.Key = append(r.Key, hiddenPart(name))
	}
	if in.Previously != "" {
		r.Previously = in.Previously + role
	}

	result := b.selectAll(r, "")
	b.project(result, r.Columns)
	return result
}

// sinkKey returns the key of a record of t, or nil if it has none. source selects where a column is read.
func sinkKey(b *builder, t *Table, assigned []Column, source func(Column) *Expr) *Expr {
	var members []*Expr
	for _, i := range t.key {
		value := source(assigned[i])
		if value == nil { // the INSERT leaves the column out
			value = assigned[i].Value
		}

		value = b.zone.cast(value, t.columns[i].Type)
		if t.roundsInKey(i) {
			value = roundToFloat32(b.binder, t.Pos, value)
		}
		if t.KeyFormat != connector.Avro || t.NamesKeySchema() || !derivedSchemaTakes(value.Type) {
			value = written(b, t.forSchemaText("key_schema", value), t.ISOKey)
		}
		members = append(members, stringLiteral(t.nameInKey(i)), value)
	}

	switch {
	case members == nil:
		return nil
	case t.KeyFormat == connector.Raw:
		return b.place(t.Pos, members[1])
	}
	return b.apply(t.Pos, "KEY_OBJECT", members...)
}

// withReleasedKeyStep adds the step with which release 23b9540 gives a regular join or a top-N the key
// of t. Running jobs have its state. The result is r for other queries, and nil after an error.
func withReleasedKeyStep(b *builder, s *syntax.Insert, t *Table, r *Relation) *Relation {
	assigned := assign(b, s, t, r)
	if r.keyForm == pairKey {
		return byPrimaryKey(b, s.Table.Pos, t, r, assigned)
	}
	return cmp.Or(withOwnKey(b, s, t, r, assigned), r)
}
