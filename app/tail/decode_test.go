package tail

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzJSONIsPrintedAsTheStandardLibraryCompactsIt(f *testing.F) {
	for _, text := range []string{
		"", " ", "{}", " {\n} ", `{"a":1}`, `{"a":1}}`, `{"a": "b c", "\" d": [1, 2]}`, `{"a":"\\" }`, `["\ud800 ", "<é>"]`,
		`{"a":01}`, "\ufeff{}", "{\"a\":\"\t\"}", ` "a"`, "null", "1 2", strings.Repeat("[ ", 300) + strings.Repeat("]", 300),
	} {
		f.Add([]byte(text))
	}
	tokens := strings.Fields(`{ "a" : [ 0 , -1 , 9 , true , false , null , "b" , [ ] , { } ] , "c" : { "d" : 2 } }`)
	for i := range len(tokens) + 1 {
		for _, space := range []string{" ", "  ", "\t", "\r", "\n"} {
			f.Add([]byte(strings.Join(tokens[:i], "") + space + strings.Join(tokens[i:], "")))
		}
	}

	d := &Decoder{format: "json"}
	f.Fuzz(func(t *testing.T, data []byte) {
		var want bytes.Buffer
		isJSON := utf8.Valid(data) && json.Compact(&want, data) == nil && !bytes.ContainsAny(want.Bytes()[:1], `"n`)
		got := d.plain(data)
		if isJSON != (got.Form == JSON) || isJSON && !bytes.Equal(got.Bytes, want.Bytes()) {
			t.Errorf("%q gives %q of the form %d", data, got.Bytes, got.Form)
		}
	})
}
