package decode

import (
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/row"
)

// Options implements topology.SourceNode.SchemaOptions. s may be nil.
func (s *Source) Options() (key, value serde.Options) {
	if s == nil {
		return key, value
	}
	// An envelope accepts keys that are not JSON.
	key = s.key.options
	if fixedwidth.IsFormat(s.key.format) || s.key.format == "json" && s.Envelope == "" {
		key = serde.Options{Format: s.key.format, Key: true}
	}
	return key, s.value.options
}

// KeyText returns the text of a key that has been decoded to JSON. The text of null is nil.
func KeyText(json []byte) ([]byte, error) {
	text, err := lazyjson.Value(json)
	if err != nil {
		return nil, err
	}
	v, err := row.FromJSON(onlyMember(text))
	if err != nil || v.IsNull() {
		return nil, err
	}
	return rowkey.AppendValue([]byte{}, v)
}
