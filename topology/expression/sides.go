package expression

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/types"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// The expressions of a join read two records, called its sides. This file builds their scope, in
// which left and right are known objects (objects.go). Each side also has a scope and a frame of its
// own, which read its record.

var sideNames = [2]string{"left", "right"}

// NewJoinScope returns a scope with the names key, timestamp, left and right. left is the value of
// the left record, left.NAME is a field of that value, and left.key is the key of that record. The
// scope of each side reads the fields of that side.
func NewJoinScope(left, right format.Shape) *Scope {
	s := &Scope{
		shape: format.Shape{Format: format.Row, Objects: map[string]row.Schema{}},
		sides: []*Scope{NewScope(left), NewScope(right)},
	}
	for i, side := range s.sides {
		s.declareSide(sideNames[i], side)
	}
	return s
}

// declareSide declares the names of one side, such as left, left.total and left.key. A field called
// key or value must hide the record's own key or value. The first declaration of a name wins, so
// the fields are declared first.
func (s *Scope) declareSide(name string, side *Scope) {
	shape, whole := &side.shape, row.Any
	if codec := shape.Format.Codec(); codec != nil {
		whole = codec.Type()
	}
	s.shape.Fields.Columns = append(s.shape.Fields.Columns, row.Column{Name: name, Type: whole})
	s.shape.Types.Value = scalar.With(s.shape.Types.Value, shape.Types.Value, name)
	members := shape.Fields
	// A known object that lists no members accepts any name. That is right only for JSON without
	// declared fields. Any other side without fields, such as a string, gets the one member value.
	if len(members.Columns) == 0 && !side.isOpen() {
		members.Columns = []row.Column{{Name: "value", Type: whole}}
	}
	s.shape.Objects[name] = members
	for path, nested := range shape.Objects {
		s.shape.Objects[name+"."+path] = nested
	}
	s.declareObjects()
	// A named key can be read as a member, as in left.shop. With JSON values, that name means a
	// member of the value instead.
	if shape.Key.Name != "" && shape.Format != format.JSON {
		s.declareMember(name, shape.Key.Name, shape.Key.Type)
		if shape.Fields.Index(shape.Key.Name) < 0 {
			s.shape.Types.Value = scalar.With(s.shape.Types.Value, shape.Types.Key, name, shape.Key.Name)
		}
	}
	s.declareMember(name, "key", row.String)
	if !side.isOpen() {
		s.declareMember(name, "value", whole)
	}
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

// joinAttributes are the attributes of the result of a join.
func joinAttributes() types.Map { return types.Map{"key": types.String, "timestamp": types.Int} }

// ofSide returns an evaluator that runs read on side i, and gives null if that side is absent.
func ofSide(i int, read evaluator) evaluator {
	return func(f *Frame) (row.Value, error) {
		if f.sides[i].record == nil {
			return row.Value{}, nil
		}
		return read(f.sides[i])
	}
}

// sideField returns the evaluator for left.NAME or right.NAME, where s is the scope of that side.
// The names key and value mean the record's key and its whole value, unless a declared field hides
// them. In JSON without declared fields, value is an ordinary member too.
func (s *Scope) sideField(name string) evaluator {
	switch declared := s.shape.Fields.Index(name) >= 0; {
	case name == "key" && !declared:
		return func(f *Frame) (row.Value, error) { return text(f.record.Key), nil }
	case name != "value" || declared || s.isOpen():
		if s.shape.Format == format.JSON {
			s.watchMember(name)
		}
		return s.field(name)
	}
	return s.wholeValue()
}

// wholeValue reads the value of one side.
func (s *Scope) wholeValue() evaluator {
	if s.shape.Format == format.Row {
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
