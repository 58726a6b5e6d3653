package managed

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/invoke"
)

// RowType checks that the results of a function are rows with the declared columns. It is safe for
// concurrent use.
type RowType struct {
	row      *sqleval.Repairer
	columns  map[string]*sqleval.Repairer
	spelling *spelling
}

// NewRowType returns the check for the members of t, which is a ROW.
func NewRowType(t types.Type) *RowType {
	r := &RowType{row: sqleval.NewRepairer(t), columns: map[string]*sqleval.Repairer{}, spelling: spellingOf(t)}
	for _, m := range t.Members() {
		r.columns[m.Name] = sqleval.NewRepairer(m.Type)
	}
	return r
}

var (
	errNoRow  = errors.New("a result is no row, expected an object with a field for each column")
	errOwnKey = errors.New("a result has a key of its own; remove it, because a row belongs to the key of its event")
)

// check returns an error unless a result is a row. r may be nil, and then accepts any result.
func (r *RowType) check(result *invoke.Result) error {
	if r == nil {
		return nil
	}

	value := bytes.TrimSpace(result.Value)
	switch {
	case result.Key != nil:
		return errOwnKey
	case len(value) == 0 || value[0] != '{':
		return errNoRow
	// Most functions write exactly the declared columns, which one pass confirms without a lookup.
	case r.row.IsNormal(value):
		return nil
	}
	return lazyjson.Members(value, r.checkField)
}

// checkField ignores a field that is no column.
func (r *RowType) checkField(name, value []byte) error {
	if column := r.columns[string(name)]; column != nil {
		if _, misfit := column.Repair(value); misfit != nil {
			return fmt.Errorf("the field %s of a result does not fit its type: %w", name, misfit)
		}
	}
	return r.spelling.checkMember(name, value)
}

// spelling has the names in a nested type. A name in another case, such as that of a Go field without
// a tag, is meant to be the member, which would then be null in every row.
type spelling struct {
	// members is set for a ROW, and element for an ARRAY or a MAP. A nil spelling accepts any value.
	members map[string]*spelling
	element *spelling
}

// spellingOf returns nil for a type without a ROW in it.
func spellingOf(t types.Type) *spelling {
	switch {
	case t.Kind == types.Struct:
		s := &spelling{members: map[string]*spelling{}}
		for _, m := range t.Members() {
			s.members[m.Name] = spellingOf(m.Type)
		}
		return s
	case t.IsNested() && t.Holds(types.Struct):
		return &spelling{element: spellingOf(t.Element())}
	}
	return nil
}

// check takes valid JSON without surrounding space.
func (s *spelling) check(value []byte) error {
	switch {
	case s == nil:
	case value[0] == '{':
		return lazyjson.Members(value, s.checkMember)
	case value[0] == '[':
		return lazyjson.Elements(value, s.element.check)
	}
	return nil
}

func (s *spelling) checkMember(name, value []byte) error {
	if s.members == nil {
		return s.element.check(value)
	}
	if member, known := s.members[string(name)]; known {
		return member.check(value)
	}
	for known := range s.members {
		if strings.EqualFold(known, string(name)) {
			return fmt.Errorf("a result has the field %s, expected the spelling %s", name, known)
		}
	}
	return nil
}
