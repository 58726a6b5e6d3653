package encode

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
)

// This file serves the commands that read or write a sink's records outside a job, such as a trial
// run, which tries a pipeline without deploying it.

// Options returns how the keys and the values are encoded, for topology.SinkNode.SchemaOptions.
// Keys that are JSON or binary numbers have no schema, and are reported by their format alone. The
// Format is empty for keys that need no decoding to be shown, which includes CSV and bytes.
func (s *Sink) Options() (key, value serde.Options) {
	if s.plainKey() && s.KeyFormat != csvtext.Name && s.KeyFormat != schemas.BytesKey {
		return serde.Options{Format: s.KeyFormat, Key: true}, s.value.options
	}
	return s.key.options, s.value.options
}

// Writers returns the loaded schemas of the keys and the values, for
// topology.SinkNode.SchemaWriters. A writer is nil for a format without schemas.
func (s *Sink) Writers() (key, value *serde.Writer) { return s.key.writer, s.value.writer }

// KeyJSON returns the JSON value of type t that the text of a key stands for.
func KeyJSON(key []byte, t *schema.Type) ([]byte, error) { return appendKeyJSON(nil, key, t) }
