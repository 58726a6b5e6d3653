package dag

import "github.com/weirstream/weir/internal/formats/schema/serde"

// SchemaOptions returns the sections key_schema and schema. Their Format is empty if there is
// nothing to encode. That of the keys may also be int64 or json.
func (s *SourceNode) SchemaOptions() (key, value serde.Options) { return s.Decoding.Options() }

// SchemaOptions is SourceNode.SchemaOptions for a sink.
func (s *SinkNode) SchemaOptions() (key, value serde.Options) { return s.Encoding.Options() }

// SchemaWriters returns the loaded schemas of a sink. A writer is nil for a format without schemas.
func (s *SinkNode) SchemaWriters() (key, value *serde.Writer) { return s.Encoding.Writers() }
