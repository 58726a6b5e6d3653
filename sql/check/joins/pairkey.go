package joins

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A result of a regular join is a pair of rows, and its record key is opaque. The planner must
// still know which columns identify a pair, to compare them with the PRIMARY KEY of a sink. This
// file finds them. It labels each part of that key with a mark, an expression that is only compared
// and never computed.
//
// The mark is stored in Column.FromKey, which otherwise is the expression that reads the column from
// the record key. A column holds a part of a key if both have the same FromKey.

// marked replaces the FromKey of each column by a mark that also names the side, so that equal
// parts of the two sides stay distinct. It returns columns.
func marked(side string, columns []relation.Column) []relation.Column {
	for i, c := range columns {
		if c.FromKey != nil {
			columns[i].FromKey = relation.KeyMark(side+c.FromKey.Text, c.FromKey.Type)
		}
	}
	return columns
}

// uniqueKey returns the parts that identify a result of the regular join j. In general, those are
// the key of the left side, and the parts of the right side's key that the equalities do not
// determine. A semi or an anti join needs only the left key. An inner join needs only the right key
// if the equalities identify the left row and not the right one. A full join needs both keys, and a
// hidden part that tells which side is absent. uniqueKey also marks the columns of both sides.
func uniqueKey(j *relation.Join) relation.UniqueKey {
	var m matching
	for _, c := range j.Equal {
		m.addKey(c)
	}
	// OpenParts returns the parts of a side's key that the given values do not determine. With nil,
	// that is the whole key.
	key := marked("left", j.Left.OpenParts(nil))
	switch right := marked("right", j.Right.OpenParts(nil)); {
	case j.Filters(): // a semi or an anti join
	case j.Type == syntax.Full:
		// Without the hidden part, a row whose key is null could not be told from an absent side.
		key = append(slices.Concat(key, right), relation.HiddenPart("absent side"))
	case j.Type == syntax.Inner && j.Left.IsUniqueBy(m.left) && !j.Right.IsUniqueBy(m.right):
		key = right
	default:
		key = append(key, marked("right", j.Right.OpenParts(m.right))...)
	}
	marked("left", j.Left.Columns)
	marked("right", j.Right.Columns)
	if j.Type == syntax.Inner {
		shareMarks(j, key)
	}
	return key
}

// shareMarks handles each equality between two plain columns of an inner join. If only one of them
// is a part of key, the other gets its mark, and can then stand for that part.
func shareMarks(j *relation.Join, key relation.UniqueKey) {
	for _, c := range j.Equal {
		l := slices.IndexFunc(j.Left.Columns, func(column relation.Column) bool { return expr.SameText(column.Read, c.Left) })
		r := slices.IndexFunc(j.Right.Columns, func(column relation.Column) bool {
			return expr.SameText(column.Read, c.Right)
		})
		switch {
		case l < 0, r < 0:
		case !key.Has(j.Right.Columns[r]):
			j.Right.Columns[r].FromKey = j.Left.Columns[l].FromKey
		case !key.Has(j.Left.Columns[l]):
			j.Left.Columns[l].FromKey = j.Right.Columns[r].FromKey
		}
	}
}
