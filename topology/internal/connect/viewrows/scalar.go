package viewrows

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

const null = "null"

var errNotText = errors.New("it is not UTF-8 text")

// toJSON converts data to one line of JSON. format is the format of data, and must be one without
// schemas. The result may share memory with data.
func toJSON(data []byte, format string, kind viewdef.Kind) ([]byte, error) {
	switch {
	case format == Bytes:
		return logical.AppendBytes(nil, data), nil
	case fixedwidth.IsFormat(format):
		return fixedwidth.Decode(nil, format, data)
	case !utf8.Valid(data):
		return nil, errNotText
	case format == JSON:
		return oneLine(data)
	}
	return ofText(data, kind), nil
}

// oneLine validates a JSON value, and removes its line breaks. A record may have some if the
// pipeline has passed it on unchanged from its input.
func oneLine(data []byte) ([]byte, error) {
	value, err := lazyjson.Value(data)
	if err != nil || !hasLineBreak(value) {
		return value, err
	}
	var line bytes.Buffer
	err = json.Compact(&line, value)
	return line.Bytes(), err
}

func hasLineBreak(text []byte) bool {
	return bytes.IndexByte(text, '\n') >= 0 || bytes.IndexByte(text, '\r') >= 0
}

// ofText returns the JSON value that a text stands for in a column of the given kind. In a column
// of text or timestamps, that is a string. In any other, a text that is a JSON number, boolean,
// list or object is that value, and all else is a string.
func ofText(text []byte, kind viewdef.Kind) []byte {
	if kind != viewdef.Text && kind != viewdef.Timestamp {
		if value, err := oneLine(text); err == nil && value[0] != '"' && value[0] != 'n' {
			return value
		}
	}
	return lazyjson.AppendQuoted(make([]byte, 0, len(text)+len(`""`)), text)
}

// ofString converts a JSON string to a value of the given kind. It returns other JSON values as
// they are.
func ofString(value []byte, kind viewdef.Kind) []byte {
	if value[0] != '"' || kind == viewdef.Text {
		return value
	}
	text, _ := lazyjson.Unquote(nil, value) // value is valid
	return ofText(text, kind)
}
