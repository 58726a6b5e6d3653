package inserts

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
)

// INSERT pairs the members of two ROWs by position. A column that comes from an Avro schema may have
// marks, which name the records of a union; see types.Member.IsMark. The script lists none of them, and
// another version of the schema has others, so a copy pairs the marks by name.

// withMarksOf returns value with the marks of the column that it goes into, if it is a plain column. A
// mark that it lacks is null. The sink then learns the branch from the source, as for any copied union.
func withMarksOf(value *expr.Expr, column types.Type) *expr.Expr {
	t := marksAligned(value.Type, column)
	if value.Op != expr.Field || types.Same(t, value.Type) {
		return value
	}
	retyped := *value
	retyped.Type = t
	read := expr.Stored(&retyped, expr.Field, value.Name) // a ROW is read from its field by name
	read.Pos, read.Column = value.Pos, value.Column
	return read
}

// marksAligned returns from with its marks replaced by those of to, at their positions there. It leaves
// a ROW as it is unless the two have equally many other members.
func marksAligned(from, to types.Type) types.Type {
	switch {
	case from.Kind != to.Kind || !from.IsNested():
		return from
	case from.Kind == types.Array:
		return types.ArrayOf(marksAligned(from.Element(), to.Element()))
	case from.Kind == types.Map:
		return types.MapOf(from.Key(), marksAligned(from.Element(), to.Element()))
	}

	members, all := to.Members(), slices.Concat(from.Members(), to.Members())
	isMark := func(m types.Member) bool {
		return m.Type.Kind == types.Boolean &&
			slices.ContainsFunc(all, func(other types.Member) bool { return other.IsMark && other.Name == m.Name })
	}
	others := slices.DeleteFunc(from.Members(), isMark)
	if len(others) != len(slices.DeleteFunc(to.Members(), isMark)) {
		return from
	}
	for i, m := range members {
		if !isMark(m) {
			members[i] = types.Member{Name: others[0].Name, Type: marksAligned(others[0].Type, m.Type)}
			others = others[1:]
		}
	}
	return types.Nest(types.Struct, members...)
}
