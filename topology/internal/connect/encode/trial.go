package encode

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
)

// Options implements topology.SinkNode.SchemaOptions.
func (s *Sink) Options() (key, value serde.Options) {
	if s.plainKey() && s.KeyFormat != csvtext.Name && s.KeyFormat != schemas.BytesKey { // shown as they are
		return serde.Options{Format: s.KeyFormat, Key: true}, s.value.options
	}
	return s.key.options, s.value.options
}

// Writers implements topology.SinkNode.SchemaWriters.
func (s *Sink) Writers() (key, value *serde.Writer) { return s.key.writer, s.value.writer }

// KeyJSON returns the JSON value of type t that the text of a key stands for.
func KeyJSON(key []byte, t *schema.Type) ([]byte, error) { return appendKeyJSON(nil, key, t) }
