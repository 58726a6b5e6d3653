package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// The records of a regular join have the identities of both rows as their key. Facts.Key lists the
// columns that determine such a pair. Their fromKey only tells the parts apart, and is never computed.

// keyMark returns such a fromKey.
func keyMark(name string, t types.Type) *Expr {
	return newExpr(Part, "KEY", t, stringLiteral(shortHash(name)))
}

// hiddenPart returns a part of a key that no column holds.
func hiddenPart(name string) Column {
	return Column{Name: name, fromKey: keyMark(name, types.Of(types.Row))}
}

func isHiddenPart(part Column) bool { return part.fromKey.Type.Kind == types.Row }

// openParts returns the parts of the unique key that no value holds.
func (s *Side) openParts(values []*Expr) []Column {
	if !s.Input.Updating {
		return []Column{hiddenPart("row of " + s.Alias)}
	}
	parts := slices.Clone(s.Input.Key)
	for i, part := range parts {
		if s.Input.Join == nil && !isHiddenPart(part) {
			parts[i].Name = s.Alias + "." + part.Name
		}
	}

	given := slices.DeleteFunc(slices.Clone(s.columns), func(c Column) bool {
		return !slices.ContainsFunc(values, func(e *Expr) bool { return sameText(e, c.read) })
	})
	return slices.DeleteFunc(parts, func(part Column) bool { return UniqueKey{part}.isAmong(given) })
}

// isUniqueBy reports whether no two rows of s agree in the values.
func (s *Side) isUniqueBy(values []*Expr) bool { return len(s.openParts(values)) == 0 }

// marked replaces the fromKey of columns by marks for one side, and returns columns.
func marked(side string, columns []Column) []Column {
	for i, c := range columns {
		if c.fromKey != nil {
			columns[i].fromKey = keyMark(side+c.fromKey.Text, c.fromKey.Type)
		}
	}
	return columns
}

// uniqueKey returns the key of one side, and those parts of the other side's key that the
// equalities do not determine. It marks the columns of both sides.
func uniqueKey(j *Join) UniqueKey {
	var m matching
	for _, c := range j.equal {
		m.addKey(c)
	}
	key := marked("left", j.Left.openParts(nil))
	switch right := marked("right", j.Right.openParts(nil)); {
	case j.Filters():
	case j.Type == syntax.Full: // a null in a key looks like an absent side
		key = append(slices.Concat(key, right), hiddenPart("absent side"))
	case j.Type == syntax.Inner && j.Left.isUniqueBy(m.left) && !j.Right.isUniqueBy(m.right):
		key = right
	default:
		key = append(key, marked("right", j.Right.openParts(m.right))...)
	}
	marked("left", j.Left.columns)
	marked("right", j.Right.columns)
	if j.Type == syntax.Inner {
		shareMarks(j, key)
	}
	return key
}

// shareMarks lets a column stand for the part of key that it equals.
func shareMarks(j *Join, key UniqueKey) {
	for _, c := range j.equal {
		l := slices.IndexFunc(j.Left.columns, func(column Column) bool { return sameText(column.read, c.left) })
		r := slices.IndexFunc(j.Right.columns, func(column Column) bool { return sameText(column.read, c.right) })
		switch {
		case l < 0, r < 0:
		case !key.has(j.Right.columns[r]):
			j.Right.columns[r].fromKey = j.Left.columns[l].fromKey
		case !key.has(j.Left.columns[l]):
			j.Left.columns[l].fromKey = j.Right.columns[r].fromKey
		}
	}
}

// byPrimaryKey returns the rows of a regular join under the PRIMARY KEY of t, or nil after an error.
func byPrimaryKey(b *builder, at syntax.Pos, t *Table, r *Relation, assigned []Column) *Relation {
	n := &numbering{Order: &syntax.Order{Pos: at, Limit: 1}, candidates: r, number: -1, ranks: map[int]*Relation{}}
	for _, i := range t.key {
		if index := slices.IndexFunc(r.Columns, func(c Column) bool { return c.Field == assigned[i].Field }); index >= 0 {
			n.partition = append(n.partition, index)
		}
	}

	const role = "-upsert"
	numbered := &Relation{Name: r.Name + role, Pos: at, Columns: slices.Clone(r.Columns), numbering: n}
	if r.Previously != "" {
		numbered.Previously = r.Previously + role
	}

	result := limited(b, numbered)
	if result != nil {
		result.Query.Input.Rank.LatestWins = true
		result.Query.Input.Rank.UniqueKey = keysDiffer(t, r, assigned)
	}
	return result
}
