package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// The fields that UNNEST_ROWS adds to those of the parent.
const (
	ElementField  = "element"
	PositionField = "position"
)

// Unnest repeats each row for the elements of an ARRAY or a MAP.
type Unnest struct {
	Parent *Side
	Alias  string
	// Lookup is set if the rows of a database take the place of the elements.
	Lookup *Lookup

	collection *Expr
	// outer keeps a row without elements.
	outer bool
}

// Rows returns the list of the results for one record of the parent.
func (u *Unnest) Rows() *Expr {
	outer := "FALSE"
	if u.outer {
		outer = "TRUE"
	}
	args := append([]*Expr{u.collection, newExpr(Literal, outer, types.Of(types.Boolean))}, pairsOf(u.Parent.Carried())...)
	e := newExpr(Call, "UNNEST_ROWS", types.Of(types.Row), args...)
	e.Pos = u.collection.Pos
	return e
}

// pairsOf returns the field and the value of each column.
func pairsOf(columns []Column) (pairs []*Expr) {
	for _, c := range columns {
		pairs = append(pairs, stringLiteral(c.Field), c.Value)
	}
	return pairs
}

// unnest checks a join with UNNEST. It returns nil after an error.
func (c *checker) unnest(q fromContext, def *syntax.Join, left *input) *input {
	f := def.Right
	collection := c.perRow(c.bind(left.names, f.Unnest), "UNNEST")
	always := def.Using == nil && (def.On == nil || def.On.Type.Kind == types.Boolean && def.On.Text == "TRUE")
	switch kind := collection.Type.Kind; {
	case collection.has(hasError):
	case kind != types.Array && kind != types.Map:
		c.Errorf(collection.Pos, "UNNEST needs an ARRAY or a MAP, and this is of type %s; declare it in CREATE TABLE",
			collection.Type)
	case !always && (def.Type != syntax.Inner || def.On == nil), def.Type == syntax.Right,
		def.Type == syntax.Full, f.AsOf != nil:
		c.Unsupported(def.Pos, "this join with UNNEST or a table function",
			"write CROSS JOIN, JOIN with ON, or LEFT JOIN with ON TRUE")
	default:
		columns := elementColumns(c.builder, collection, f)
		c.rename(columns, f.Columns)
		requireNewAlias(c.builder, def.Pos, left, f.Alias.Text)
		u := &Unnest{Alias: cmp.Or(f.Alias.Text, "elements"), collection: collection, outer: def.Type == syntax.Left}
		rows := &factor{input: expand(c.builder, q, left, u, newScope(f.Alias.Text, columns).columns), at: def.Pos}
		if rows.input != nil && !always {
			rows.filters = splitAnd(def.On)
			product{c: c, q: q}.filter(rows)
		}
		return rows.input
	}
	return nil
}

// expand completes u, and returns the columns of parent followed by added. It is nil after an error.
func expand(b *builder, q fromContext, parent *input, u *Unnest, added []Column) *input {
	at := u.collection.Pos
	if !b.admit(at, len(parent.names.columns)+len(added)) {
		return nil
	}
	u.Parent = newSide(parent, "l_", at)
	columns, weight := slices.Concat(u.Parent.columns, added), u.collection.weight
	for _, column := range u.Parent.columns {
		weight += column.read.weight
	}
	for i := range columns {
		columns[i].read = weighing(columns[i].read, weight)
	}
	r := &Relation{Name: q.name, Pos: at, Facts: parent.Facts, Unnest: u}
	if r.Updating {
		keyByPosition(r, columns)
	}
	return &input{Relation: r, names: scopeOf(columns), alias: parent.alias}
}

// weighing returns e with the weight of a whole record, which its stored meaning quotes.
func weighing(e *Expr, weight int) *Expr {
	heavy := *e
	heavy.weight = min(len(e.Text)+weight, maxWeight+1)
	return &heavy
}

// elementColumns returns a column for each field of a ROW, for the key and the value of a MAP, or
// for any other element.
func elementColumns(b *builder, collection *Expr, f *syntax.From) (columns []Column) {
	t := collection.Type.Element()
	if collection.Type.Kind == types.Map {
		t = types.Nest(types.Struct, types.Member{Name: "key", Type: types.Of(types.String)},
			types.Member{Name: "value", Type: t})
	}
	if t.Kind == types.Struct {
		for _, m := range t.Members() {
			element := newExpr(Field, ElementField, types.Nest(types.Struct, m))
			columns = append(columns, Column{
				Name: m.Name, read: b.apply(collection.Pos, "ITEM", element, stringLiteral(m.Name)),
			})
		}
	} else {
		columns = []Column{{Name: cmp.Or(f.Alias.Text, unnamed+"0"), read: newExpr(Field, ElementField, t)}}
	}
	if f.Ordinality {
		columns = append(columns, Column{Name: "ORDINALITY", read: newExpr(Field, PositionField, types.Of(types.Int))})
	}
	return columns
}
