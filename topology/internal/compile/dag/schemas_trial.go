package dag

import "github.com/weirstream/weir/internal/formats/schema/serde"

// SchemaOptions returns the sections key_schema and schema. Their Format is empty if there is
// nothing to encode. That of the keys may also be int64 or json.
func (s *SourceView) SchemaOptions() (key, value serde.Options) {
	return SourceOf(s).Decoding.Options()
}

// SchemaOptions is SourceView.SchemaOptions for a sink.
func (s *SinkView) SchemaOptions() (key, value serde.Options) { return SinkOf(s).Encoding.Options() }

// SchemaWriters returns the loaded schemas of a sink. A writer is nil for a format without schemas.
func (s *SinkView) SchemaWriters() (key, value *serde.Writer) { return SinkOf(s).Encoding.Writers() }
