package expression

import (
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// The members of an object in format.Shape.Objects have known types. An expression such as
// left.total is therefore not compiled as an access to a member of left. It becomes a single
// identifier, "left.total", with the member's type. So a decimal stays exact, and a misspelled
// member is a compile error.

// objectMember is a member of an object that is compiled as one name.
type objectMember struct {
	object, name string
	kind         row.Type
}

// declareMember adds the identifier object.name to the scope. It does nothing if the scope has that
// identifier already.
func (s *Scope) declareMember(object, name string, kind row.Type) {
	if _, known := s.qualified[object+"."+name]; known {
		return
	}
	if s.qualified == nil {
		s.qualified = map[string]objectMember{}
	}
	s.qualified[object+"."+name] = objectMember{object, name, kind}
}

// declareObjects declares the known members of the objects of the scope's shape.
func (s *Scope) declareObjects() {
	for object, members := range s.shape.Objects {
		for _, c := range members.Columns {
			s.declareMember(object, c.Name, c.Type)
		}
	}
}

// hasObjects reports whether qualify changes the expressions of the scope.
func (s *Scope) hasObjects() bool { return len(s.shape.Objects) > 0 }

// qualify turns a member of a known object into one name. It makes every other member access
// optional, so that a nested field of an absent side of a join is null.
type qualify struct{ scope *Scope }

// Visit implements ast.Visitor.
func (q qualify) Visit(node *ast.Node) {
	m, isMember := (*node).(*ast.MemberNode)
	// Methods are not members of the data, and value.NAME is a field of the record itself.
	if !isMember || !q.scope.hasObjects() || m.Method || valueMember(m) != "" {
		return
	}
	object, isName := m.Node.(*ast.IdentifierNode)
	if field, isText := m.Property.(*ast.StringNode); isName && isText && !Attribute(object.Value) {
		if members, isObject := q.scope.shape.Objects[object.Value]; isObject {
			// An object that lists no members may have any, so the name is declared at its first
			// use.
			if len(members.Columns) == 0 {
				q.scope.declareMember(object.Value, field.Value, row.Any)
			}
			ast.Patch(node, &ast.IdentifierNode{Value: object.Value + "." + field.Value})
			return
		}
	}
	m.Optional = true
	ast.Patch(node, &ast.ChainNode{Node: m})
}

// objectField returns the evaluator of a member. It gives null if the object is null.
func (s *Scope) objectField(m objectMember) evaluator {
	if side := slices.Index(sideNames[:], m.object); side >= 0 && s.sides != nil {
		return ofSide(side, s.sides[side].sideField(m.name))
	}
	object, names := s.name(m.object), []string{m.name}
	return func(f *Frame) (row.Value, error) {
		v, err := object(f)
		if err != nil || v.Kind() != row.IsJSON {
			return row.Value{}, err
		}
		var found [1][]byte
		if err = lazyjson.Fields(v.Text(), names, found[:]); err == nil {
			v, err = row.FromJSON(found[0])
		}
		if err == nil && m.kind != row.Any {
			v, err = v.As(m.kind)
		}
		if err != nil {
			return row.Value{}, fmt.Errorf("field %s.%s: %w", m.object, m.name, err)
		}
		return v, nil
	}
}

// Objects returns the entries of format.Shape.Objects for a column that holds the results of p. There
// are none unless p is the name of a known object.
func (p *Program) Objects(column string) map[string]row.Schema {
	objects := map[string]row.Schema{}
	for below, members := range p.objects {
		objects[column+below] = members
	}
	return objects
}

// objectsAt returns the known objects in the result of an expression that is only a name. For the
// name order, the keys of the map are "" for that object itself, and ".customer" for the object
// order.customer.
func (s *Scope) objectsAt(root ast.Node) map[string]row.Schema {
	name, isName := root.(*ast.IdentifierNode)
	if !isName || Attribute(name.Value) {
		return nil
	}
	if side := slices.Index(sideNames[:], name.Value); side >= 0 && s.sides != nil &&
		s.shape.Fields.Columns[side].Type != row.Any {
		return nil // the value of that side is a string or an int64, and so no object
	}
	objects := map[string]row.Schema{}
	for path, members := range s.shape.Objects {
		if below, ok := strings.CutPrefix(path, name.Value); ok && (below == "" || below[0] == '.') {
			objects[below] = members
		}
	}
	return objects
}

// recordName returns the field of the record that a name of an expression reads. For the member
// order.total of a known object, that is the column order. In a join, a name such as left.total is
// returned unchanged, as is any name that is no such member.
func (s *Scope) recordName(name string) string {
	m, isMember := s.qualified[name]
	if !isMember || s.sides != nil && slices.Contains(sideNames[:], m.object) {
		return name
	}
	return s.recordName(m.object)
}
