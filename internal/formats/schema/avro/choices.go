package avro

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// This file finds, before any record is encoded, the unions of a sink's schema whose branches must
// come from a source, and those in which the sink could never write one of the records.

// maxCopyDepth is the length of the longest path to a copied field.
const maxCopyDepth = 4

// Stream describes the values that a sink writes.
type Stream struct {
	// Type may be nil, and so may be the type of a part.
	Type *schema.Type
	// IsCopy reports whether the part at a path has a trace. It is called for the parts that have a
	// choice of branches in them, but not for those within a copy. isUnion is true if the part itself
	// is such a union.
	IsCopy func(path []string, isUnion bool) bool
	// Guide has no trace.
	Guide Guide
}

// CheckChoices returns why m, which may be of any format, cannot get the right branches for s. Each
// reason begins with the path of a field. computes is true if some branch has no trace.
func CheckChoices(m schema.Message, s Stream) (why []string, computes bool) {
	own, isAvro := m.(*message)
	if !isAvro {
		return nil, false
	}
	c := choiceCheck{Stream: s, holds: map[*node]bool{}}
	c.place(nil, "", own.selected, s.Type)
	return c.reasons, c.computes
}

type choiceCheck struct {
	Stream
	reasons
	computes bool
	// holds caches the results of holdsChoice.
	holds map[*node]bool
}

func (c *choiceCheck) holdsChoice(n *node) bool {
	holds, known := c.holds[n]
	if !known {
		n.visit(map[*node]bool{}, func(inner *node) { holds = holds || inner.isChoice() })
		c.holds[n] = holds
	}
	return holds
}

// place checks a part that may be a copy. shown is its path as text.
func (c *choiceCheck) place(path []string, shown string, n *node, t *schema.Type) {
	if !c.holdsChoice(n) || c.IsCopy(path, n.isChoice()) {
		return
	}
	i := slices.IndexFunc(n.alternatives(), (*node).isObject)
	if n.isChoice() || i < 0 || len(path) == maxCopyDepth {
		c.computes = true
		c.computed(shown, n, t)
		return
	}
	for _, f := range n.alternatives()[i].fields {
		c.place(append(slices.Clip(path), f.name), join(shown, f.name), f.typ, fieldOf(t, f.name))
	}
}

func fieldOf(t *schema.Type, name string) *schema.Type {
	if t == nil {
		return nil
	}
	return t.Field(name)
}

// computed checks a part without a trace.
func (c *choiceCheck) computed(path string, n *node, t *schema.Type) {
	switch {
	case t == nil || n.isNamedBy(t):
	case n.isChoice():
		c.checkRecords(path, n, t)
	case n.kind == kindUnion:
		for _, b := range n.branches {
			c.computed(path, b, t)
		}
	case n.element != nil:
		c.computed(path+"[]", n.element, t.Element)
	default:
		for _, f := range n.fields {
			c.computed(join(path, f.name), f.typ, t.Field(f.name))
		}
	}
}

// checkRecords adds a reason if a union has a record that no value of type t can select, and the job
// needs that record: either a source has it, or no other branch can be selected.
func (c *choiceCheck) checkRecords(path string, n *node, t *schema.Type) {
	if t.Kind != schema.Record {
		return
	}
	rivalOf := func(b *node) int {
		return slices.IndexFunc(n.branches, func(a *node) bool { return a != b && c.hides(a, b, t) })
	}
	isUseless := !slices.ContainsFunc(n.branches, func(b *node) bool { return rivalOf(b) < 0 })
	for _, b := range n.branches {
		if i := rivalOf(b); i >= 0 && (isUseless || c.Guide.Sourced[b.label()]) {
			c.add(path, "each %s also fits %s, and the value is no plain copy of a source's field, which would keep "+
				"its branch; %s", b.name, n.branches[i].name, namingAdvice(b, n.branches[i]))
			return
		}
	}
}

// hides reports whether the record a suits each value of the record b at least as well as b does,
// if those values have the type t.
func (c *choiceCheck) hides(a, b *node, t *schema.Type) bool {
	// A row of SQL has the members of t. Any other object has the fields of its own record.
	has := func(f *field) bool { return t.Field(f.name) != nil && (c.Guide.IsPadded || b.field(f.name) != nil) }
	lacks := func(f *field) bool { return !has(f) }
	if !a.isObject() || !b.isObject() || slices.ContainsFunc(a.fields, lacks) {
		return false
	}

	for _, f := range b.fields {
		other := a.field(f.name)
		if lacks(f) && !f.hasDefault && !f.typ.nullable() || has(f) && (other == nil || !other.typ.includes(f.typ)) {
			return false
		}
	}
	return !slices.ContainsFunc(a.fields, func(f *field) bool { return b.field(f.name) == nil && !f.typ.nullable() })
}

// includes reports whether n plainly takes each value of other. It does not look into records.
func (n *node) includes(other *node) bool {
	return !slices.ContainsFunc(other.alternatives(), func(o *node) bool {
		return !slices.ContainsFunc(n.alternatives(), func(b *node) bool {
			return b == o || b.kind == o.kind && b.kind < kindFixed && b.annotation == o.annotation
		})
	})
}

// isNamedBy reports whether n has a choice of branches, and a field of t is named after one.
func (n *node) isNamedBy(t *schema.Type) bool {
	return n.isChoice() &&
		slices.ContainsFunc(t.Fields, func(f schema.Field) bool { return n.branchOfMember(f.Name) >= 0 })
}
