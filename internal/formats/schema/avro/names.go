package avro

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// This file tells which type a payload has, and whether two types with different names may be the
// same one, as after a producer has renamed its record.
//
// The root of a message is its whole schema. Its field selected is the root too, or one branch if
// the root is a union and that branch was chosen by name.

// Aliases returns the other full names of the type.
func (m *message) Aliases() []string { return m.selected.aliases }

// Branches returns the branches of the whole schema, or nil if that is no union. The branch null is
// nil.
func (m *message) Branches() (branches []schema.Message) {
	for _, b := range m.root.branches {
		if b.kind == kindNull {
			branches = append(branches, nil)
		} else {
			branches = append(branches, newMessage(m.root, b, m.view))
		}
	}
	return branches
}

// BranchOf returns the index in Branches of a payload's type, and false if the payload is corrupt.
func (m *message) BranchOf(payload []byte) (int, bool) {
	c := cursor{data: payload}
	return c.index(len(m.root.branches))
}

// Resembles implements schema.Message.
func (m *message) Resembles(writer schema.Message) bool {
	other, ok := writer.(*message)
	if !ok {
		return false
	}
	c := comparison{seen: map[pair]bool{}}
	return c.resembles(other.selected, m.selected)
}

// Missing implements schema.Message.
func (m *message) Missing(writer schema.Message) (names []string) {
	other, ok := writer.(*message)
	if !ok || !other.selected.isObject() {
		return nil
	}
	_, missing := decodedFields(other.selected, m.selected)
	for _, f := range missing {
		names = append(names, f.name)
	}
	return names
}

// resembles reports whether reader could read writer if they had the same name. Two records must
// also share a field.
func (c *comparison) resembles(writer, reader *node) bool {
	if writer.isObject() && reader.isObject() {
		c.work += pair{writer, reader}.resolutionWork()
		if _, missing := matchFields(writer, reader); len(missing) == len(reader.fields) {
			return false
		}
		c.seen[pair{writer, reader}] = true
		c.compareFields("", writer, reader, 1)
	} else {
		c.compare("", writer, reader, 0)
	}
	return len(c.reasons) == 0 && c.work <= maxResolutionWork
}

// renamed returns the type that reads a top-level record whose name matches nothing in reader. That
// is the only alternative of reader besides null, if it resembles writer. Otherwise the result is
// nil.
func (p *planner) renamed(writer, reader *node) *node {
	if reader == nil || len(reader.branches) > 2 {
		return nil
	}
	types := slices.DeleteFunc(slices.Clone(reader.alternatives()), func(n *node) bool { return n.kind == kindNull })
	c := comparison{seen: map[pair]bool{}}
	found := len(types) == 1 && c.resembles(writer, types[0])
	p.work += c.work
	if !found {
		return nil
	}
	return types[0]
}
