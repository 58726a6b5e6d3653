package serde

import (
	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/internal/formats/schema/reading"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// Reading describes how r turns payloads into JSON. It returns nil if r is nil.
func (r *Reader) Reading() *reading.Schema {
	if r == nil {
		return nil
	}
	version, _ := r.options.version() // Reader has checked it
	s := &reading.Schema{HasWriters: r.writers != nil, IsLatest: !r.options.IsLocal() && version == registry.Latest}
	for _, m := range r.messages {
		if d, ok := m.(reading.Describer); ok {
			s.Roots = append(s.Roots, d.Describe(s)...)
		}
	}
	return s
}

// BranchMembers returns the members of the table's columns that are named after the branches of Avro
// unions. r may be nil.
func (r *Reader) BranchMembers() (all []avro.BranchMember) {
	if r == nil {
		return nil
	}
	for _, m := range r.messages {
		all = append(all, avro.BranchMembers(m)...)
	}
	return all
}
