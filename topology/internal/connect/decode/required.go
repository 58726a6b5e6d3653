package decode

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/verb"
)

func requiredProperty() verb.Property {
	return verb.Property{
		Name: "required",
		Doc: "SQL type of the JSON values, such as `ROW<id INT, buyer ROW<name STRING>>`. " +
			"A value that lacks a member of one of its rows is a record error. A member may be null.",
	}
}

// compileRequired sets s.required if the source has that key.
func (s *Source) compileRequired(r *schemas.Resolver, a verb.Arg) {
	if !a.Given() {
		return
	}

	switch t, err := sqleval.ParseType(a.Text); {
	case err != nil || t.Kind != types.Struct:
		r.Errorf(a, "expected a SQL type such as ROW<shop STRING, id BIGINT>")
	case s.value.format != "json":
		r.Errorf(a, "needs format: json")
	default:
		s.required = t
	}
}

// presence checks that the objects in a value have their members. One goroutine uses it.
type presence struct {
	kind types.Kind
	// names, members and found have an entry for each member of a ROW.
	names   []string
	members []*presence
	found   [][]byte
	// element is set for an ARRAY or a MAP.
	element *presence
}

// newPresence returns nil for a type that contains no ROW.
func newPresence(t types.Type) *presence {
	if t.Kind == types.Array || t.Kind == types.Map {
		if element := newPresence(t.Element()); element != nil {
			return &presence{kind: t.Kind, element: element}
		}
	}
	if t.Kind != types.Struct {
		return nil
	}

	p := &presence{kind: t.Kind, found: make([][]byte, len(t.Members()))}
	for _, m := range t.Members() {
		p.names = append(p.names, m.Name)
		p.members = append(p.members, newPresence(m.Type))
	}
	return p
}

// check returns an error if an object within a JSON value lacks a member that the option required
// lists. A member that is null counts as present. A value of the wrong kind, such as a number in
// place of an object, is left to the expression that reads it. p may be nil.
func (p *presence) check(value []byte) error {
	switch {
	case p == nil, len(value) == 0:
		return nil
	case p.kind == types.Array && value[0] == '[':
		return lazyjson.Elements(value, p.element.check)
	case p.kind == types.Map && value[0] == '{':
		return lazyjson.Members(value, func(_, member []byte) error { return p.element.check(member) })
	case p.kind != types.Struct || value[0] != '{':
		return nil
	}

	if err := lazyjson.Fields(value, p.names, p.found); err != nil {
		return err
	}
	for i, member := range p.found {
		if member == nil {
			return fmt.Errorf("the required field %s is missing", p.names[i])
		}
		if err := p.members[i].check(member); err != nil {
			return columnerror.Wrap(p.names[i], err)
		}
	}
	return nil
}
