package decode

import (
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/reading"
)

// Readings describes how the schemas of s turn keys and rows into JSON. Each result is nil for a
// format without schemas, or if those are not loaded. s may be nil.
func (s *Source) Readings() (key, row *reading.Schema) {
	if s == nil {
		return nil, nil
	}
	key, row = s.key.reader.Reading(), s.value.reader.Reading()
	if row != nil && s.Envelope == envelope.Debezium {
		row.Descend("after")
	}
	return key, row
}
