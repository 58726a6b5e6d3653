package sqleval

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/syntax"
)

// ParseType reads a SQL type such as DECIMAL(10,2).
func ParseType(text string) (types.Type, error) {
	t, ok := syntax.ParseType(text)
	if !ok {
		return types.Type{}, errors.New("expected a SQL type such as INT, DECIMAL(10,2) or ARRAY<STRING>")
	}
	return t, nil
}

// Repairer replaces each part of a JSON value that does not fit its SQL type by null, so that one
// bad field need not fail the whole record. It is safe for concurrent use.
type Repairer struct {
	layout *layout
	// members is set for a ROW, and element for an ARRAY or a MAP.
	members map[string]*Repairer
	element *Repairer
}

// NewRepairer returns the Repairer for values of type t.
func NewRepairer(t types.Type) *Repairer {
	r := &Repairer{layout: layoutOf(t)}
	switch {
	case t.Kind == types.Struct:
		r.members = map[string]*Repairer{}
		for _, m := range t.Members() {
			r.members[m.Name] = NewRepairer(m.Type)
		}
	case t.IsNested():
		r.element = NewRepairer(t.Element())
	}
	return r
}

// Repair takes valid JSON without surrounding space. If everything fits, it returns that text and
// nil. Otherwise it returns a new text, and an error that says why the first replaced part did not
// fit.
func (r *Repairer) Repair(text []byte) (repaired []byte, reason error) {
	switch kind := r.layout.Kind; {
	// Every JSON value can be read as a STRING.
	case kind == types.String, r.layout.isNormal(text):
		return text, nil
	// A key cannot be replaced by null. So a MAP with a bad key skips the repair of its entries,
	// and fails as a whole in the parse below.
	case r.layout.HasTypedKeys() && !keysFit(text, r.layout.Key()): // the whole MAP becomes null
	case kind == types.Array && text[0] == '[', (kind == types.Map || kind == types.Struct) && text[0] == '{':
		return r.repairEntries(text)
	}

	if _, err := r.layout.parse(text); err != nil {
		return []byte("null"), err
	}
	return text, nil
}

// IsNormal reports whether text is valid JSON in the normal form of r's type, in which a ROW has
// exactly its fields, in their order. Such a text needs no repair.
func (r *Repairer) IsNormal(text []byte) bool { return r.layout.isNormal(text) }

// Keeps is a quick test that a value needs no repair. r must be for a ROW. Keeps reports true only
// if text is a valid object in which all fields of that ROW fit. fields is the caller's scanner for
// the members of text.
func (r *Repairer) Keeps(text []byte, fields *lazyjson.Lister) bool {
	names, values, ok := fields.List(text)
	for i, name := range names {
		if inner := r.members[string(name)]; inner != nil {
			_, reason := inner.Repair(values[i].In(text))
			ok = ok && reason == nil
		}
	}
	return ok
}

// repairEntries repairs each member of an object or element of an array. Its return values mean the
// same as those of Repair. It copies the text between the repaired entries unchanged.
func (r *Repairer) repairEntries(text []byte) (repaired []byte, reason error) {
	copied := 0
	visit := func(name, entry []byte) error {
		inner := cmp.Or(r.element, r.members[string(name)])
		if inner == nil {
			return nil
		}

		if fixed, cause := inner.Repair(entry); cause != nil {
			at := cap(text) - cap(entry) // entry is a view into text
			repaired = append(append(repaired, text[copied:at]...), fixed...)
			copied = at + len(entry)
			reason = cmp.Or(reason, fmt.Errorf("%s: %w", name, cause))
		}
		return nil
	}

	// The text is valid and visit never fails, so there is no error.
	if text[0] == '{' {
		_ = lazyjson.Members(text, visit)
	} else {
		_ = lazyjson.Elements(text, func(entry []byte) error { return visit([]byte("an element"), entry) })
	}

	if reason == nil {
		return text, nil
	}
	return append(repaired, text[copied:]...), reason
}
