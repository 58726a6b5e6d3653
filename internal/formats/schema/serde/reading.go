package serde

import (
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
