package expression

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/types"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// The scope of a join sees two records. It treats left.total as one name, which is a column of the
// scope and has the declared type of the field total. The scope of the side reads the field.

var sideNames = [2]string{"left", "right"}

// NewJoinScope returns a scope with the names key, timestamp, left and right. left is the value of
// the left record, left.NAME is a field of that value, and left.key is the key of that record.
func NewJoinScope(left, right format.Shape) *Scope {
	s := &Scope{shape: format.Shape{Format: format.Row}, sides: []*Scope{NewScope(left), NewScope(right)}}
	for i, side := range s.sides {
		shape, prefix, whole := &side.shape, sideNames[i]+".", row.Any
		if codec := shape.Format.Codec(); codec != nil {
			whole = codec.Type()
		}
		s.declare(sideNames[i], whole)
		for _, c := range shape.Fields.Columns {
			s.declare(prefix+c.Name, c.Type)
		}
		if shape.Key.Name != "" && shape.Format != format.JSON {
			s.declare(prefix+shape.Key.Name, shape.Key.Type)
		}
		if s.declare(prefix+"key", row.String); !side.isOpen() {
			s.declare(prefix+"value", whole)
		}
	}
	return s
}

// Sides returns the scopes of the two records of a join, and nil for any other scope.
func (s *Scope) Sides() []*Scope { return s.sides }

// SideOf splits a name of a join's scope. side is 0 for left, 1 for right, and -1 for any other name.
// field is empty for the whole value.
func SideOf(name string) (side int, field string) {
	first, field, _ := strings.Cut(name, ".")
	return slices.Index(sideNames[:], first), field
}

// SetSides gives a frame of a join's scope its two records. An absent side is nil.
func (f *Frame) SetSides(left, right *record.Record) {
	f.sides[0].Load(left)
	f.sides[1].Load(right)
}

// isOpen reports whether any name may be a field.
func (s *Scope) isOpen() bool {
	return s.shape.Format == format.JSON && len(s.shape.Fields.Columns) == 0
}

// declare adds a column unless the scope has one of that name.
func (s *Scope) declare(name string, t row.Type) {
	if s.shape.Fields.Index(name) < 0 {
		s.shape.Fields.Columns = append(s.shape.Fields.Columns, row.Column{Name: name, Type: t})
	}
}

// resolveSides qualifies a parsed expression, and declares the fields that it reads of open sides.
func (s *Scope) resolveSides(root *ast.Node) {
	ast.Walk(root, qualify{s})
	var c collector
	ast.Walk(root, &c)
	for _, name := range c.names {
		if i, _ := SideOf(name); i >= 0 && s.sides != nil && s.sides[i].isOpen() {
			s.declare(name, row.Any)
		}
	}
}

// joinAttributes are the attributes of the result of a join.
func joinAttributes() types.Map { return types.Map{"key": types.String, "timestamp": types.Int} }

// qualify turns left.NAME into one name. It makes every other member access optional, so that a
// nested field of an absent side is null. It changes nothing outside the scope of a join.
type qualify struct{ scope *Scope }

// Visit implements ast.Visitor.
func (q qualify) Visit(node *ast.Node) {
	m, isMember := (*node).(*ast.MemberNode)
	if !isMember || q.scope.sides == nil || m.Method {
		return
	}
	side, isName := m.Node.(*ast.IdentifierNode)
	if field, isText := m.Property.(*ast.StringNode); isName && isText && field.Value != "" && slices.Contains(sideNames[:], side.Value) {
		ast.Patch(node, &ast.IdentifierNode{Value: side.Value + "." + field.Value})
		return
	}
	m.Optional = true
	ast.Patch(node, &ast.ChainNode{Node: m})
}

// ofSide returns the evaluator of a field of side i, or of its whole value if field is empty.
func (s *Scope) ofSide(i int, field string) evaluator {
	read := s.sides[i].sideField(field)
	return func(f *Frame) (row.Value, error) {
		if f.sides[i].record == nil {
			return row.Value{}, nil
		}
		return read(f.sides[i])
	}
}

// sideField reads a field of one side. A declared field hides the names key and value.
func (s *Scope) sideField(name string) evaluator {
	switch declared := s.shape.Fields.Index(name) >= 0; {
	case name == "key" && !declared:
		return func(f *Frame) (row.Value, error) { return text(f.record.Key), nil }
	case name != "" && (name != "value" || declared || s.isOpen()):
		if s.shape.Format == format.JSON {
			s.watchMember(name)
		}
		return s.field(name)
	case s.shape.Format == format.Row:
		return rowObject
	}
	return s.value()
}

// rowObject returns a row as a JSON object.
func rowObject(f *Frame) (row.Value, error) {
	schema, object := &f.scope.shape.Fields, make([]byte, 0, 2*len(f.record.Value))
	lead := byte('{')
	for i, c := range schema.Columns {
		object, lead = append(lazyjson.AppendQuoted(append(object, lead), []byte(c.Name)), ':'), ','
		v, err := schema.Get(f.record.Value, i)
		if err == nil {
			object, err = v.AppendJSON(object)
		}
		if err != nil {
			return row.Value{}, &row.ColumnError{Column: c.Name, Cause: err}
		}
	}
	return row.FromJSON(append(object, '}'))
}
