package avro

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// The branch of a union is known in two cases. A value that a job has copied has it in its trace. And
// a computed value may name it, as {"Closed": {"ticket": "a"}} does, like a member of Protobuf's
// oneof, or mark it, as in {"Closed": true, "ticket": "a"}; see columns.go. In all other cases,
// union.go goes by the value.

// Guide is what an encoder knows about a value besides its JSON.
type Guide struct {
	Trace Trace
	// IsPadded is true for the rows of SQL. A ROW for a union has the fields of all its records, so a
	// member that is null does not show which record is meant.
	IsPadded bool
	// Sourced has the short names of the types in the schemas of the sources. If the sink lacks a
	// traced type, its values may go into a type that only the sink has, but into none of these.
	Sourced map[string]bool
}

// GuidedEncoder is the encoder of an Avro message.
type GuidedEncoder interface {
	// EncodeGuided is schema.Encoder.Encode with a guide.
	EncodeGuided(dst, value []byte, g Guide) ([]byte, error)
	// EncodeGuidedRow is schema.RowEncoder.EncodeRow with a guide.
	EncodeGuidedRow(dst []byte, row []schema.Cell, g Guide) (out []byte, ok bool)
}

// leniency tells how a value within a branch may differ from its type, because one SQL type stands
// for all branches.
type leniency struct {
	// dropsNulls ignores a null in a field that the record lacks.
	dropsNulls bool
	// unquotes reads a string as the JSON of another type. A union of unlike types is a STRING, and
	// so is a record without fields or within itself.
	unquotes bool
}

// isChoice reports whether n is a union with several branches besides null.
func (n *node) isChoice() bool {
	b := n.branches
	return len(b) > 2 || len(b) == 2 && b[0].kind != kindNull && b[1].kind != kindNull
}

// label returns the short name of a named type, and else its kind.
func (n *node) label() string {
	if n.name == "" {
		return kindNames[n.kind]
	}
	return shortName(n.name)
}

// branchNamed returns the index of the branch with a full name, an alias or a unique label, or -1.
func (n *node) branchNamed(name string) int {
	if i := slices.IndexFunc(n.branches, func(b *node) bool { return b.name == name && name != "" }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(n.branches, func(b *node) bool { return slices.Contains(b.aliases, name) }); i >= 0 {
		return i
	}
	hasLabel := func(b *node) bool { return b.label() == shortName(name) }
	i := slices.IndexFunc(n.branches, hasLabel)
	if i >= 0 && slices.ContainsFunc(n.branches[i+1:], hasLabel) {
		return -1
	}
	return i
}

// branchOfMember returns the index of the branch that a member of an object names, or -1. A name
// that could be a field of a record or a key of a map names no branch.
func (n *node) branchOfMember(name string) int {
	if slices.ContainsFunc(n.branches, func(b *node) bool { return b.kind == kindMap || b.field(name) != nil }) {
		return -1
	}
	return n.branchNamed(name)
}

// choice appends a value of a union with several branches.
func (e *encoder) choice(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	outer := e.lenient
	defer func() { e.lenient = outer }()

	traced, _ := e.guide.Trace.open()
	e.lenient.dropsNulls = outer.dropsNulls || e.guide.IsPadded || len(traced) > 0
	if value[0] == '{' && n.branchOfMember(firstName(value)) >= 0 {
		return e.named(dst, n, value, depth)
	}
	// A later member that names a branch is an unknown field here.
	out, err := e.unnamed(dst, n, value, depth)
	if err != nil && value[0] == '{' && e.retries >= 0 && namesBranch(n, value) {
		e.retries -= len(value)
		return e.named(dst, n, value, depth)
	}
	return out, err
}

// unnamed appends a value that names no branch.
func (e *encoder) unnamed(dst []byte, n *node, value []byte, depth int) ([]byte, error) {
	if traced, _ := e.guide.Trace.open(); len(traced) > 0 && value[0] != 'n' {
		return e.traced(dst, n, string(traced), value, depth)
	}
	e.lenient.unquotes = false // it would make more branches fit
	return e.union(dst, n, value, depth)
}

// named appends an object with members that are named after branches.
func (e *encoder) named(dst []byte, n *node, object []byte, depth int) ([]byte, error) {
	s, err := selectionIn(n, object)
	traced, _ := e.guide.Trace.open()
	switch {
	case err != nil:
		return dst, err
	case s.index >= 0:
		trace := e.guide.Trace
		if len(traced) == 0 || n.branchNamed(string(traced)) != s.index {
			trace = nil
		}
		e.lenient = leniency{dropsNulls: e.lenient.dropsNulls || s.isMarked, unquotes: e.guide.IsPadded}
		return e.part(appendInt(dst, s.index), n.branches[s.index], s.value, trace, depth)
	case len(traced) > 0 || s.excluded != nil || len(s.value) > len("{}"):
		return e.unmarked(dst, n, s, depth)
	case !n.nullable():
		return dst, fmt.Errorf("each member is null, but %s takes no null; set one", n)
	}
	return appendInt(dst, n.branchNamed(kindNames[kindNull])), nil
}

// unmarked appends the fields of an object that selects no branch. They may belong to a record that has
// no member, but not to one whose mark is false.
func (e *encoder) unmarked(dst []byte, n *node, s selection, depth int) ([]byte, error) {
	out, err := e.unnamed(dst, n, s.value, depth)
	if err != nil {
		return dst, fmt.Errorf("no member selects a branch, and the other members fit none: %w", err)
	}
	written := cursor{data: out[len(dst):]}
	if i, _ := written.index(len(n.branches)); slices.Contains(s.excluded, i) {
		return dst, fmt.Errorf("no member selects a branch of %s; set one", n)
	}
	return out, nil
}

// traced appends a value that had the type with the given name in its source.
func (e *encoder) traced(dst []byte, n *node, name string, value []byte, depth int) ([]byte, error) {
	if i := n.branchNamed(name); i >= 0 {
		e.lenient.unquotes = true
		out, err := e.part(appendInt(dst, i), n.branches[i], value, e.guide.Trace, depth)
		// A type without a name may have another logical type in the sink's schema.
		if err == nil || n.branches[i].name != "" {
			return out, err
		}
		e.retries -= len(value)
	}

	out, err := e.union(dst, n, value, depth)
	if err != nil || slices.Contains(kindNames[:], name) {
		return out, err
	}
	written := cursor{data: out[len(dst):]}
	if i, _ := written.index(len(n.branches)); n.branches[i].name != "" && e.guide.Sourced[n.branches[i].label()] {
		return dst, fmt.Errorf("the value has the type %s, which %s lacks; give the sink a schema with that branch", name, n)
	}
	return out, nil
}

// firstName returns the name of an object's first member, if that has no escapes. It spares most
// objects the pass of selectionIn.
func firstName(object []byte) string {
	_, rest, _ := bytes.Cut(object, []byte{'"'})
	name, _, _ := bytes.Cut(rest, []byte{'"'})
	return string(name)
}

// namesBranch reports whether some member of an object is named after a branch of n.
func namesBranch(n *node, object []byte) (found bool) {
	// Encoding a branch reports invalid JSON.
	_ = lazyjson.Members(object, func(name, _ []byte) error {
		found = found || n.branchOfMember(string(name)) >= 0
		return nil
	})
	return found
}

// selection is what the members of an object tell about the branch of a union.
type selection struct {
	// index is that of the branch whose member has a value, or whose mark is true. It is -1 without one.
	index    int
	isMarked bool
	// value is that value. Without one, it is an object of the members that name no branch.
	value []byte
	// excluded has the branches whose marks are false.
	excluded []int
}

func selectionIn(n *node, object []byte) (selection, error) {
	s, fields, setField := selection{index: -1}, []byte{'{'}, ""
	err := lazyjson.Members(object, func(name, member []byte) error {
		i := n.branchOfMember(string(name))
		isMark := i >= 0 && n.branches[i].isObject() && (member[0] == 't' || member[0] == 'f')
		switch {
		case i < 0:
			fields = append(append(append(lazyjson.AppendQuoted(fields, name), ':'), member...), ',')
			if member[0] != 'n' {
				setField = string(name)
			}
		case member[0] == 'n':
		case isMark && member[0] == 'f':
			s.excluded = append(s.excluded, i)
		case s.index >= 0:
			return bothSet(n.branches[s.index], string(name))
		default:
			s.index, s.isMarked, s.value = i, isMark, member
		}
		return nil
	})
	if s.index < 0 || s.isMarked {
		s.value = logical.CloseWith(fields, '}')
	} else if err == nil && setField != "" {
		err = bothSet(n.branches[s.index], setField)
	}
	return s, err
}

func bothSet(branch *node, other string) error {
	return fmt.Errorf("both %s and %s are set, but a union takes one; make the other null", branch.label(), other)
}

// part appends a field, an element or a branch, which has the given trace.
func (e *encoder) part(dst []byte, n *node, value []byte, trace Trace, depth int) ([]byte, error) {
	outer := e.guide.Trace
	e.guide.Trace = trace
	out, err := e.value(dst, n, value, depth)
	if err != nil && e.lenient.unquotes && value[0] == '"' {
		if inner := quotedJSON(value); inner != nil {
			out, err = e.value(dst, n, inner, depth)
		}
	}
	e.guide.Trace = outer
	return out, err
}

// quotedJSON returns the JSON value that a string holds, or nil. A null does not count.
func quotedJSON(quoted []byte) []byte {
	text, err := logical.ParseString(quoted)
	if err != nil {
		return nil
	}
	value, err := lazyjson.Value(text)
	if err != nil || value[0] == 'n' {
		return nil
	}
	return value
}

// TypeNames adds the short names of the named types in m to names. m may be of any format.
func TypeNames(names map[string]bool, m schema.Message) {
	if own, isAvro := m.(*message); isAvro {
		own.root.visit(map[*node]bool{}, func(n *node) {
			if n.name != "" {
				names[n.label()] = true
			}
		})
	}
}

// visit calls f for n and each type within it that seen lacks, and adds those to seen.
func (n *node) visit(seen map[*node]bool, f func(*node)) {
	if n == nil || seen[n] {
		return
	}
	seen[n] = true
	f(n)
	n.element.visit(seen, f)
	for _, b := range n.branches {
		b.visit(seen, f)
	}
	for _, field := range n.fields {
		field.typ.visit(seen, f)
	}
}
