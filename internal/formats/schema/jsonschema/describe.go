package jsonschema

import "github.com/weirstream/weir/internal/formats/schema/reading"

// Describe implements reading.Describer. A payload is JSON already, and the reader schema only adds
// the defaults of its top-level properties; see addedDefaults.
func (m *message) Describe(s *reading.Schema) []int {
	s.Match = reading.ByName
	t := reading.Type{Form: "JSON", Name: m.Name()}
	w := m.newWalker()
	// Without writer schemas, the reader schema declares all properties, and so adds none.
	if variants := w.objects(m.selected); len(variants) == 1 && s.HasWriters {
		for _, name := range w.names(variants[0]) {
			absent := reading.NullAsEmpty(string(w.defaultOf(variants[0], name)))
			t.Fields = append(t.Fields, reading.Field{Name: name, Absent: absent})
		}
	}
	return []int{s.Add(t)}
}
