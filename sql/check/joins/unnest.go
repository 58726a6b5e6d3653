package joins

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Expand completes u, which repeats each row of parent for the elements of a collection. It returns
// an input with the columns of parent followed by added, or nil after an error.
func Expand(
	b *clause.Builder, q clause.Context, parent *clause.Input, u *relation.Unnest, added []relation.Column,
) *clause.Input {
	at := u.Collection.Pos
	if !b.Admit(at, len(parent.Names.Columns)+len(added)) {
		return nil
	}
	u.Parent = clause.NewSide(parent, "l_", at)
	// The stored description of each resulting column quotes the whole parent row and the
	// collection. So each column gets the weight of all those.
	columns, weight := slices.Concat(u.Parent.Columns, added), u.Collection.Weight
	for _, column := range u.Parent.Columns {
		weight += column.Read.Weight
	}
	for i := range columns {
		columns[i].Read = expr.Weighing(columns[i].Read, weight)
	}
	r := &relation.Relation{Name: q.Name, Pos: at, Facts: parent.Facts, Unnest: u}
	// Rows that change need a unique key, which becomes the parent's key plus the element's
	// position.
	if r.Updating {
		keyByPosition(r, columns)
	}
	return &clause.Input{Relation: r, Names: clause.ScopeOf(columns), Alias: parent.Alias}
}

// Elements returns the collection that UNNEST reads for its argument, and the columns of an
// element.
//
// The result of COLLECT is a map from each value to its count, so its elements normally have those
// two columns. If the alias in f lists only one, as in AS t(x), UNNEST instead gives each value as
// often as it was collected.
func Elements(b *clause.Builder, argument *expr.Expr, f *syntax.From) (*expr.Expr, []relation.Column) {
	columns := ElementColumns(b, argument, f)
	t, isCounts := argument.Type.Counted()
	if !isCounts || len(f.Columns) != len(columns)-1 {
		return argument, columns
	}

	values := b.Apply(argument.Pos, "COUNTED_VALUES", argument)
	columns = ElementColumns(b, values, f)
	columns[0].Read = expr.New(expr.Field, expr.ElementField, t)
	if b.Zone.Shifts(columns[0].Read) { // COLLECT keeps local times, which can stand for two instants
		b.Unsupported(argument.Pos, "UNNEST of collected "+t.String()+" values in a time zone", "use ARRAY_AGG")
	}
	return values, columns
}

// ElementColumns returns a column for each field of a ROW, for the key and the value of a MAP, or
// for any other element.
func ElementColumns(b *clause.Builder, collection *expr.Expr, f *syntax.From) (columns []relation.Column) {
	t := collection.Type.Element()
	if collection.Type.Kind == types.Map {
		t = types.Nest(types.Struct, types.Member{Name: "key", Type: collection.Type.Key()},
			types.Member{Name: "value", Type: t})
	}
	if t.Kind == types.Struct {
		for _, m := range t.Members() {
			element := expr.New(expr.Field, expr.ElementField, types.Nest(types.Struct, m))
			columns = append(columns, relation.Column{
				Name: m.Name, Read: b.Apply(collection.Pos, "ITEM", element, expr.StringLiteral(m.Name)),
			})
		}
	} else {
		columns = []relation.Column{
			{Name: cmp.Or(f.Alias.Text, bind.Unnamed+"0"), Read: expr.New(expr.Field, expr.ElementField, t)},
		}
	}
	if f.Ordinality {
		columns = append(columns, relation.Column{
			Name: "ORDINALITY", Read: expr.New(expr.Field, expr.PositionField, types.Of(types.Int)),
		})
	}
	return columns
}

// Repeat returns each row of counted as often as its last column says, without that column.
func Repeat(b *clause.Builder, counted *relation.Relation) *relation.Relation {
	last := len(counted.Columns) - 1
	u := &relation.Unnest{Alias: "copies", Collection: b.Apply(counted.Pos, "ROW_COPIES", counted.Columns[last].Read)}
	parent := &clause.Input{Relation: counted, Names: clause.NewScope("", counted.Columns[:last])}
	return SelectAll(b, Expand(b, clause.Context{Name: counted.Name}, parent, u, nil))
}

// SelectAll returns all columns of in, which may be nil.
func SelectAll(b *clause.Builder, in *clause.Input) *relation.Relation {
	if in == nil {
		return nil
	}
	r := &relation.Relation{
		Name: in.Name + "-all", Pos: in.Pos, Facts: in.Facts, Query: &relation.Query{Input: in.Relation},
	}
	r.Columns = b.Copies(in.Pos, in.Names.Columns)
	b.Project(r, in.Names.Columns)
	return r
}
