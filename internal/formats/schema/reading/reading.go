// Package reading describes how a source's schema turns payloads into JSON, and compares two such
// descriptions.
//
// A table stores its rows as JSON. If an edit renames the field city to town, the stored rows still
// have city, and a query would read null from them. The schema file of the old pipeline is gone by
// then, so each checkpoint stores a [Schema]. That has only what decides the JSON. Comments, options
// and the names of Protobuf's types therefore do not count.
package reading

// Match tells how the values in a payload are paired with the fields of a schema.
type Match string

// The ways to pair them.
const (
	// ByNumber is for Protobuf.
	ByNumber Match = "number"
	// ByPosition is for Avro whose records do not name their schema.
	ByPosition Match = "position"
	// ByName is for all other records.
	ByName Match = "name"
)

// Schema is a graph of types, which refer to each other by their indexes in Types. Checkpoints store
// its JSON.
type Schema struct {
	Match Match `json:"match"`
	// HasWriters is true if each record names its writer schema. A field that only that schema has is
	// then decoded too.
	HasWriters bool `json:"writers,omitempty"`
	// IsLatest is true if the schema is the latest in a registry, and so changes without an edit.
	IsLatest bool `json:"latest,omitempty"`
	// Roots has the alternatives of a whole payload.
	Roots []int  `json:"roots"`
	Types []Type `json:"types"`
}

// Type describes a value other than null.
type Type struct {
	// Form tells how the bytes are read, in words for a message. Types with equal forms give equal JSON
	// for equal bytes, apart from their parts.
	Form string `json:"form"`
	// Name tells the alternatives of a union apart.
	Name   string  `json:"name,omitempty"`
	Fields []Field `json:"fields,omitempty"`
	// Elements has the alternatives of the values in a list or a map.
	Elements []int `json:"elements,omitempty"`
	// Symbols has the name of each value of an enum, by what a payload has for it. Any other value
	// becomes Other, or stays as it is if Other is empty.
	Symbols map[string]string `json:"symbols,omitempty"`
	Other   string            `json:"other,omitempty"`
}

// Field is a member of a record.
type Field struct {
	Name string `json:"name"`
	// Number is the field's number, or its position from 1 on. It is 0 with ByName.
	Number  int      `json:"number,omitempty"`
	Aliases []string `json:"aliases,omitempty"`
	// Absent is the JSON of the field if a payload lacks it. It is empty for null.
	Absent string `json:"absent,omitempty"`
	// Types has the alternatives of the value.
	Types []int `json:"types,omitempty"`
}

// Describer is a schema.Message that can describe itself as a reader schema.
type Describer interface {
	// Describe sets s.Match, adds the types of the message to s.Types, and returns the alternatives of a
	// payload. s.HasWriters must be set.
	Describe(s *Schema) []int
}

// Add appends a type, and returns its index.
func (s *Schema) Add(t Type) int {
	s.Types = append(s.Types, t)
	return len(s.Types) - 1
}

// Descend makes the given field of the payload its root, as for the row within a change event.
func (s *Schema) Descend(name string) {
	var roots []int
	for _, root := range s.Roots {
		if f := s.Types[root].field(func(f *Field) bool { return f.Name == name }); f != nil {
			roots = append(roots, f.Types...)
		}
	}
	s.Roots = roots
}

// Columns returns the names of the top-level fields.
func (s *Schema) Columns() (names []string) {
	for _, root := range s.Roots {
		for _, f := range s.Types[root].Fields {
			names = append(names, f.Name)
		}
	}
	return names
}

// HasEnums reports whether some type is an enum.
func (s *Schema) HasEnums() bool {
	for _, t := range s.Types {
		if t.Symbols != nil {
			return true
		}
	}
	return false
}

// field returns the first field that passes the test, or nil.
func (t *Type) field(test func(*Field) bool) *Field {
	for i := range t.Fields {
		if test(&t.Fields[i]) {
			return &t.Fields[i]
		}
	}
	return nil
}

// NullAsEmpty returns the value of Field.Absent for a JSON text.
func NullAsEmpty(text string) string {
	if text == "null" {
		return ""
	}
	return text
}
