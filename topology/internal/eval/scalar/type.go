package scalar

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/row"
)

// Type is the static type of a value. Schemas, declared fields, expressions and streams share it. A
// nil *Type is unknown. Every value may be null, so this package ignores Nullable.
//
// A row.Type tells only how a row stores the value; see [Storage].
type Type = schema.Type

// Record has the types of the records of a stream.
type Record struct {
	Key, Value *Type
}

// Storage returns the type of a column that stores values of type t.
func Storage(t *Type) row.Type {
	if t == nil {
		return row.Any
	}
	switch t.Kind {
	case schema.Bool:
		return row.Bool
	case schema.Int:
		return row.Int
	case schema.Float:
		return row.Float
	case schema.Decimal:
		return row.Decimal
	case schema.Any, schema.List, schema.Map, schema.Record:
		return row.Any
	default:
		return row.String
	}
}

// OfStorage returns the type of all values that a column can store. A decimal has no precision.
func OfStorage(t row.Type) *Type {
	kinds := map[row.Type]schema.Kind{
		row.Bool: schema.Bool, row.Int: schema.Int, row.Float: schema.Float, row.String: schema.String,
		row.Decimal: schema.Decimal,
	}
	return &Type{Kind: kinds[t]}
}

// Stored returns the type of a column that receives values of type t. The values keep t if the
// column has their Storage, or is of type any. Otherwise only the column's type is known. A decimal
// in a column of type any is an exception: it is read back as a float, so it loses its type.
func Stored(t *Type, column row.Type) *Type {
	if t != nil && (Storage(t) == column || column == row.Any && t.Kind != schema.Decimal) {
		return t
	}
	return OfStorage(column)
}

// OfColumns returns the type of an object with the given members. known is an object type with more
// exact types for some of them, such as the precision of a decimal. It may be nil.
func OfColumns(columns []row.Column, known *Type) *Type {
	t := &Type{Kind: schema.Record}
	for _, c := range columns {
		t.Fields = append(t.Fields, schema.Field{Name: c.Name, Type: Stored(At(known, c.Name), c.Type)})
	}
	return t
}

// At returns the type of the member of t at a path.
func At(t *Type, path ...string) *Type {
	switch {
	case t == nil || len(path) == 0:
		return t
	case t.Kind == schema.Map:
		return At(t.Element, path[1:]...)
	}
	return At(t.Field(path[0]), path[1:]...)
}

// With returns t with another type at a path. A nil member removes what is known of that path.
func With(t, member *Type, path ...string) *Type {
	if len(path) == 0 {
		return member
	}
	object := &Type{Kind: schema.Record}
	if t != nil {
		object.Fields = slices.DeleteFunc(slices.Clone(t.Fields), func(f schema.Field) bool { return f.Name == path[0] })
	}
	if inner := With(At(t, path[0]), member, path[1:]...); inner != nil {
		object.Fields = append(object.Fields, schema.Field{Name: path[0], Type: inner})
	}
	return object
}

// Either returns a type that has the values of both a and b. It returns nil, the unknown type, if
// either is unknown, or if their kinds differ and neither is a time. An object keeps only the
// members that both have.
func Either(a, b *Type) *Type {
	switch {
	case a == b:
		return a
	case a != nil && b != nil && (IsTime(a) || IsTime(b)):
		return eitherTime(a, b)
	case a == nil || b == nil || a.Kind != b.Kind:
		return nil
	case a.Kind == schema.Decimal:
		return digitsOf(a).or(digitsOf(b)).decimal()
	}
	t := &Type{Kind: a.Kind, Scale: max(a.Scale, b.Scale), Element: Either(a.Element, b.Element)}
	for _, f := range a.Fields {
		if both := Either(f.Type, b.Field(f.Name)); both != nil {
			t.Fields = append(t.Fields, schema.Field{Name: f.Name, Type: both})
		}
	}
	return t
}

// Or returns the types of a stream that merges two others.
func (r Record) Or(other Record) Record {
	return Record{Key: Either(r.Key, other.Key), Value: Either(r.Value, other.Value)}
}

// TypeOf returns the static type of an expression over the records. It is never nil.
func (r Record) TypeOf(e Expr) *Type {
	if e.Type == row.Decimal {
		return r.digits(e.Root).decimal()
	}
	return Stored(r.selected(e.Root), e.Type)
}

// Elements returns a type for each element of a list such as [a, b], and nil for any other node. The
// type of a computed element is nil.
func (r Record) Elements(n Node) (types []*Type) {
	if opaque, ok := n.(Opaque); ok {
		n = opaque.Syntax
	}
	if list, ok := n.(Call); ok && list.Fn == "list" {
		for _, element := range list.Args {
			types = append(types, r.selected(element))
		}
	}
	return types
}

// selected returns the type of a node that yields a piece of the record unchanged, such as
// buyer.name or a ?? b. It returns nil for any other node.
func (r Record) selected(n Node) *Type {
	switch n := n.(type) {
	case Opaque:
		return r.selected(n.Syntax)
	case Column:
		return r.column(n)
	case Call:
		if choices := n.choices(); len(choices) > 0 {
			return r.chosen(choices)
		}
		return r.member(n)
	}
	return nil
}

// chosen returns the type of a node that yields one of choices.
func (r Record) chosen(choices []Node) *Type {
	types := r.selectedAll(choices)
	if t := timeAmong(choices, types); t != nil {
		return t
	}
	t := types[0]
	for _, other := range types[1:] {
		t = Either(t, other)
	}
	return t
}

func (r Record) selectedAll(nodes []Node) (types []*Type) {
	for _, n := range nodes {
		types = append(types, r.selected(n))
	}
	return types
}

// member returns the type of a member of an object or of an element of a list. It returns nil for
// any other call. A string literal as the last argument names a member. Any other access, such as
// a[0] or first(a), yields an element.
func (r Record) member(c Call) *Type {
	if !slices.Contains([]string{"member", "member?", "expr.first", "expr.last"}, c.Fn) || len(c.Args) == 0 {
		return nil
	}
	of := r.selected(c.Args[0])
	if name, ok := c.Args[len(c.Args)-1].(Const); of == nil || ok && name.Type == row.String {
		return At(of, name.Text)
	}
	return of.Element
}

// column returns the type of the part of the record that c reads, or nil if that is unknown. The
// path of a field starts inside the value. The other paths start with a name for the whole key or
// the whole value, which is skipped. An expression that reads the record's whole key by the name
// key (an Attribute) gets a type only if the key is a time.
func (r Record) column(c Column) *Type {
	var path []string
	for _, step := range c.Path {
		path = append(path, step.Name)
	}
	switch {
	case c.Kind == Field, c.Kind == Object:
		return At(r.Value, path...)
	case c.Kind == NamedKey, c.Kind == Attribute && c.Name() == "key" && IsTime(r.Key):
		return At(r.Key, path[1:]...)
	case c.Kind == Attribute && c.Name() == "value":
		return At(r.Value, path[1:]...)
	}
	return nil
}

// choices returns the arguments of a call that yields one of them unchanged, without the literal
// nil. It returns none for any other call. The literal nil is the only Const of type Any. See Call
// for the names "chain" and "shared".
func (c Call) choices() []Node {
	var list []Node
	switch c.Fn {
	case "chain", "shared", "??":
		list = c.Args
	case "if":
		list = c.Args[1:]
	}
	return slices.DeleteFunc(slices.Clone(list), func(n Node) bool {
		literal, ok := n.(Const)
		return ok && literal.Type == row.Any
	})
}
