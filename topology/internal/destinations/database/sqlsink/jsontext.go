package sqlsink

import (
	"bytes"
	"encoding/json"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// jsonText tells which strings a json or jsonb column takes as the text of a document.
type jsonText uint8

const (
	// nestedText is the text of an object or an array. In a field of unknown type, "7" stays a string.
	nestedText jsonText = iota
	// anyText is all valid JSON. A field of type string has no other way to carry a number.
	anyText
	// noText is for keys, which must stay distinct.
	noText
)

func jsonTextOf(field *schema.Type) jsonText {
	if field.Kind == schema.String {
		return anyText
	}
	return nestedText
}

// appendDocument appends a JSON value. If the value is a string that holds JSON of a kind that j
// allows, it appends that JSON instead: "{\"a\":1}" becomes {"a":1}.
func (j jsonText) appendDocument(dst, value []byte) []byte {
	if value[0] != '"' || j == noText {
		return append(dst, value...)
	}

	unquoted, err := lazyjson.Unquote(dst, value)
	if err != nil || !json.Valid(unquoted[len(dst):]) {
		return append(dst, value...)
	}

	if first := bytes.TrimSpace(unquoted[len(dst):])[0]; j == anyText || first == '{' || first == '[' {
		return unquoted
	}
	return append(dst, value...)
}
