package written

import "github.com/weirstream/weir/topology/verb"

// A sink can copy its topic to a destination, which a section such as postgres: {table: totals}
// selects. Four such sections have a public field in SinkSpec, and later ones are in Sections.
// These methods hide that difference.

// Section returns the section of the destination with the given key.
func (s *SinkSpec) Section(key string) verb.Arg {
	if field := s.field(key); field != nil {
		return *field
	}
	return verb.Arg{Items: s.Sections}.Get(key)
}

// SetSection adds the section of the destination with the key section.Name.
func (s *SinkSpec) SetSection(section verb.Arg) {
	if field := s.field(section.Name); field != nil {
		*field = section
		return
	}
	s.Sections = append(s.Sections, section)
}

// field returns the field of SinkSpec for a destination, or nil if its section belongs in Sections.
func (s *SinkSpec) field(key string) *verb.Arg {
	return map[string]*verb.Arg{
		"deliver": &s.Deliver, "postgres": &s.Postgres, "files": &s.Files, "destination": &s.Destination,
	}[key]
}
