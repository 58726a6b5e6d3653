package edit

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Field is a node in the tree of the fields that are edited. A leaf is set or dropped, and any other
// node is an object with edits inside. A tree holds scratch memory, and belongs to one goroutine.
type Field struct {
	path Path
	// edit is the index of a leaf's edit.
	edit     int
	drops    bool
	children []*Field
	// members are those of the object that is being spliced, and last is the index of this field
	// among the members of its parent, or -1.
	members []member
	last    int
	// lister finds the members. It is nil for a leaf, and before the first object.
	lister *lazyjson.Lister
}

// member locates one member in the text of its object. It starts where the previous member ends, so
// its text includes the comma before it.
type member struct {
	// field is nil if the member is not edited.
	field *Field
	// value and end are the offsets at which the member's value starts and ends.
	value, end int
}

// NewTree returns the root for edits whose paths do not overlap.
func NewTree(edits []verb.Edit) *Field {
	root := new(Field)
	for i, e := range edits {
		f := root
		for depth, name := range e.Path {
			if f.Child(name) == nil {
				f.children = append(f.children, &Field{path: e.Path[:depth+1]})
			}
			f = f.Child(name)
		}
		f.edit, f.drops = i, e.Value == nil
	}
	return root
}

func (f *Field) name() string { return f.path[len(f.path)-1] }

// Child returns the edited member called name, or nil.
func (f *Field) Child(name string) *Field {
	for _, c := range f.children {
		if c.name() == name {
			return c
		}
	}
	return nil
}

// Apply returns the new value of a field that is not dropped. values has the result of each edit.
// The text of an object is appended to scratch. A null stays null unless a field inside it is set
// to a value. Any other scalar is an error if there are edits inside it.
func (f *Field) Apply(old row.Value, values []row.Value, scratch []byte) (row.Value, []byte, error) {
	switch {
	case f.children == nil:
		return values[f.edit], scratch, nil
	case old.IsNull() && !f.hasValue(values):
		return old, scratch, nil
	case !old.IsNull() && old.Kind() != row.IsJSON:
		return old, scratch, f.notAnObject(old.Kind().String())
	}
	start := len(scratch)
	scratch, err := f.Append(scratch, old.Text(), values)
	if err != nil {
		return old, nil, err
	}
	v, err := row.FromJSON(scratch[start:])
	return v, scratch, err
}

// Append appends the JSON object with the edits below f applied. An empty text counts as an empty
// object. Of several members with the name of an edited field, only the last is kept, because
// expressions read that one. All other bytes are copied.
func (f *Field) Append(dst, object []byte, values []row.Value) (_ []byte, err error) {
	if len(object) == 0 {
		object = []byte("{}")
	}
	if err := f.locate(object); err != nil {
		return nil, err
	}
	open := bytes.IndexByte(object, '{') + 1
	dst = append(dst, object[:open]...)
	empty, from := len(dst), open
	for i, m := range f.members {
		// head is the comma, the name and the colon, with their white space.
		head := object[from:m.value]
		from = m.end
		if m.field != nil && (m.field.drops || m.field.last != i) {
			continue
		}
		if len(dst) == empty && i > 0 { // the member takes the place of the first, without a comma
			dst, head = append(dst, object[open:bytes.IndexByte(object, '"')]...), head[bytes.IndexByte(head, '"'):]
		}
		if dst, err = m.field.appendValue(append(dst, head...), object[m.value:m.end], values); err != nil {
			return nil, err
		}
	}
	if dst, err = f.appendMissing(dst, len(dst) > empty, values); err != nil {
		return nil, err
	}
	return append(dst, object[from:]...), nil
}

// locate fills f.members, and the field last of each child.
func (f *Field) locate(object []byte) error {
	if text := bytes.TrimSpace(object); len(text) > 0 && text[0] != '{' {
		return f.notAnObject(typeOf(text))
	}
	f.forget()
	if f.lister == nil {
		f.lister = lazyjson.NewLister()
	}
	return f.lister.Members(object, func(name, value []byte) error {
		at := cap(object) - cap(value) // value is a view into object
		m := member{field: f.Child(string(name)), value: at, end: at + len(value)}
		if m.field != nil {
			m.field.last = len(f.members)
		}
		f.members = append(f.members, m)
		return nil
	})
}

// forget clears what locate has found.
func (f *Field) forget() {
	f.members = f.members[:0]
	for _, c := range f.children {
		c.last = -1
	}
}

// appendValue appends the new text of a member. f is nil if the member is not edited, and old is
// nil if the member is new. A null becomes an object only if a field inside it is set to a value.
func (f *Field) appendValue(dst, old []byte, values []row.Value) ([]byte, error) {
	switch {
	case f == nil:
		return append(dst, old...), nil
	case f.children == nil:
		dst, err := values[f.edit].AppendJSON(dst)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.path, err)
		}
		return dst, nil
	case string(old) != "null":
		return f.Append(dst, old, values)
	case f.hasValue(values):
		return f.Append(dst, nil, values)
	}
	return append(dst, old...), nil
}

// appendMissing appends the fields that are set and that the object lacks. A missing nested object
// is created only if a field inside it gets a value other than null. comma is true if the object
// already has a member.
func (f *Field) appendMissing(dst []byte, comma bool, values []row.Value) (_ []byte, err error) {
	for _, c := range f.children {
		if c.last >= 0 || c.drops || c.children != nil && !c.hasValue(values) {
			continue
		}
		if comma {
			dst = append(dst, ',')
		}
		dst, comma = append(lazyjson.AppendQuoted(dst, []byte(c.name())), ':'), true
		if dst, err = c.appendValue(dst, nil, values); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// hasValue reports whether f or a field inside it is set to something other than null. Only such a
// value creates a missing parent.
func (f *Field) hasValue(values []row.Value) bool {
	if f.children == nil {
		return !f.drops && !values[f.edit].IsNull()
	}
	return slices.ContainsFunc(f.children, func(c *Field) bool { return c.hasValue(values) })
}

// notAnObject returns an error that quotes nothing of the record, which may be secret.
func (f *Field) notAnObject(found string) error {
	name := "the value"
	if len(f.path) > 0 {
		name = f.path.String()
	}
	return fmt.Errorf("cannot change %s: %s is of type %s, want an object", f.children[0].path, name, found)
}

func typeOf(text []byte) string {
	if text[0] == '[' {
		return "list"
	}
	v, _ := row.FromJSON(text) // the value of a record has been validated
	return v.Kind().String()
}
