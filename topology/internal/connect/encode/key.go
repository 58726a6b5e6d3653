package encode

import (
	"encoding/base64"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// maxShownKey is the number of bytes of a key that an error shows.
const maxShownKey = 64

var errBinaryKey = errors.New("the key is not UTF-8 text; give the source a key_format, or the sink a key")

// appendKeyJSON appends the JSON value of type t that the text of a key stands for. A source
// decodes a key with one field, such as {"id":7}, to that field's value, 7. appendKeyJSON reverses
// that: if t is a record with one field, it wraps the key, unless the key has that member already.
func appendKeyJSON(dst, key []byte, t *schema.Type) ([]byte, error) {
	if !utf8.Valid(key) {
		return nil, errBinaryKey
	}
	if t.Kind == schema.Record && len(t.Fields) == 1 && !hasMember(key, t.Fields[0].Name) {
		dst = append(lazyjson.AppendQuoted(append(dst, '{'), []byte(t.Fields[0].Name)), ':')
		dst, err := appendKeyJSON(dst, key, t.Fields[0].Type)
		return append(dst, '}'), err
	}
	value, isJSON := lazyjson.Trim(key), lazyjson.Fields(key, nil, nil) == nil
	switch {
	// A string key is text without quotes, so it needs them here. A key of unknown type is taken as
	// JSON only if it is a number, a boolean, a list or an object. Anything else is quoted, even if
	// it is valid JSON: the key null becomes "null", and a key that has quotes keeps them inside
	// the string.
	case scalar.Storage(t) == row.String, t.Kind == schema.Any && (!isJSON || value[0] == '"' || value[0] == 'n'):
		return lazyjson.AppendQuoted(dst, key), nil
	case !isJSON:
		return nil, fmt.Errorf("%q does not fit the schema; a key with several fields is an object, such as key: "+
			"'{\"a\": a, \"b\": b}'",
			clip.Middle(string(key), maxShownKey))
	}
	return append(dst, value...), nil
}

// hasMember reports whether text is a JSON object with the given member.
func hasMember(text []byte, name string) bool {
	var found [1][]byte
	return len(text) > 0 && text[0] == '{' && lazyjson.Fields(text, []string{name}, found[:]) == nil && found[0] != nil
}

// appendPlainKey appends a key in a format without schemas.
func (s *Sink) appendPlainKey(dst, key []byte) ([]byte, error) {
	if s.KeyFormat == "json" {
		return appendKeyJSON(dst, key, s.key.known)
	}
	if s.KeyFormat == csvtext.Name {
		return appendCSVKey(dst, key)
	}
	if s.KeyFormat == schemas.BytesKey {
		return base64.StdEncoding.AppendDecode(dst, key)
	}
	if !fixedwidth.IsInteger(s.KeyFormat) {
		return fixedwidth.Encode(dst, s.KeyFormat, key)
	}

	v, err := row.ParseText(key, row.Int)
	if err != nil {
		return nil, fmt.Errorf("%q is not an %s", clip.Middle(string(key), maxShownKey), s.KeyFormat)
	}
	return fixedwidth.EncodeInt(dst, s.KeyFormat, v.Int())
}

// appendCSVKey appends a key as a CSV row. It uses the end of dst for the key as JSON, and then
// replaces that JSON by the row.
func appendCSVKey(dst, key []byte) ([]byte, error) {
	withJSON, err := appendKeyJSON(dst, key, &schema.Type{})
	if err != nil {
		return nil, err
	}

	withRow, err := csvtext.AppendKey(withJSON, withJSON[len(dst):])
	if err != nil {
		return nil, err
	}
	return append(withRow[:len(dst)], withRow[len(withJSON):]...), nil
}

// DescribeKeyType describes the types that decide how a key is written as JSON, so that a caller
// can tell whether two sinks write the same bytes for a key. It is empty for other formats.
func (s *Sink) DescribeKeyType() string {
	t := s.key.known
	if s.KeyFormat != "json" || t == nil {
		return ""
	}

	text := fmt.Sprint(t.Kind, t.Scale)
	for _, f := range t.Fields {
		text += fmt.Sprint(" ", f.Name, " ", f.Type.Kind, f.Type.Scale)
	}
	return text
}
