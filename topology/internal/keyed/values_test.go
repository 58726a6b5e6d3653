package keyed

import (
	"bytes"
	"encoding/json"
	"testing"
)

func FuzzCompact(f *testing.F) {
	for _, seed := range []string{`{"a":"b c"}`, `{"a": 1}`, `["\\", 1]`, `["\" ",1]`, `["\\\"", ""]`, "[\n]", `""`, `1 `} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		got, _ := compact(nil, text)
		var want bytes.Buffer
		if json.Compact(&want, text) == nil && !bytes.Equal(got, want.Bytes()) {
			t.Fatalf("%s becomes %s, want %s", text, got, &want)
		}
	})
}
