package encode

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// KeyMayHaveExcessDigits reports whether the sink cuts the timestamps of its values, and its key may
// have a timestamp with more digits than the key's schema keeps. Such a key is a record error.
func (s *Sink) KeyMayHaveExcessDigits() bool {
	if !s.CutsTimes || s.key.writer == nil {
		return false
	}
	// The keys of SQL are text. Their columns are declared, unless the table names an Avro schema.
	given := s.key.known
	if given.Kind == schema.String {
		given = s.key.declared
	}
	return mayExceed(given, s.key.writer.Type(), maxKeyDepth)
}

// maxKeyDepth ends the search in a recursive schema.
const maxKeyDepth = 4

// mayExceed reports whether a value of the type given, which may be nil, can have a timestamp with more
// digits than the type kept has for it.
func mayExceed(given, kept *schema.Type, depth int) bool {
	given = cmp.Or(given, new(schema.Type))
	switch {
	case depth < 0:
		return false
	case kept.Kind != schema.Record && len(given.Fields) == 1: // the only column of a key
		return mayExceed(given.Fields[0].Type, kept, depth-1)
	case isTimestamp(kept) && isTimestamp(given):
		return given.Scale > max(kept.Scale, 3)
	case isTimestamp(kept):
		return kept.Scale < 9
	case kept.Element != nil:
		return mayExceed(given.Element, kept.Element, depth-1)
	case len(kept.Fields) == 1 && given.Kind != schema.Record: // see appendKeyJSON
		return mayExceed(given, kept.Fields[0].Type, depth-1)
	}
	return slices.ContainsFunc(kept.Fields, func(f schema.Field) bool {
		return mayExceed(given.Field(f.Name), f.Type, depth-1)
	})
}

func isTimestamp(t *schema.Type) bool {
	return t.Kind == schema.Timestamp || t.Kind == schema.LocalTimestamp
}
