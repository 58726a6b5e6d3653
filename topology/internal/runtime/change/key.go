package change

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// binaryKey begins the JSON object that stands for a key that is not valid UTF-8.
const binaryKey = `{"base64":"`

// AppendKey appends the key of a row as an element of a longer key, which is a JSON list. A list or
// an object stays as it is, and other text becomes a string. Different keys give different elements.
// The result is part of stored keys, so it must never change.
func AppendKey(dst, key []byte) []byte {
	switch {
	case !utf8.Valid(key):
		return append(base64.StdEncoding.AppendEncode(append(dst, binaryKey...), key), `"}`...)
	// A key that looks like the element of a binary key is quoted, so that the two cannot collide.
	case isNested(key) && !bytes.HasPrefix(key, []byte(binaryKey)):
		return append(dst, key...)
	}
	return lazyjson.AppendQuoted(dst, key)
}

// isNested reports whether key is a valid JSON list or object.
func isNested(key []byte) bool {
	return len(key) > 0 && (key[len(key)-1] == ']' && key[0] == '[' || key[len(key)-1] == '}' && key[0] == '{') &&
		json.Valid(key)
}
