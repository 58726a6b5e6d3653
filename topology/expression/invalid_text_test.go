package expression

import (
	"testing"

	"github.com/weirstream/weir/record"
)

// Such results are keys of stored state, so they keep the bytes that earlier releases have written.
func TestJSONOfInvalidUTF8KeepsItsBytes(t *testing.T) {
	broken := record.Record{
		Value:   []byte(`{}`),
		Headers: []record.Header{{Key: []byte("name"), Value: []byte("M\xfc")}},
	}
	for source, want := range map[string][2]string{
		`headers`:                {`{"name":"M\ufffd"}`, "{\"name\":\"M\ufffd\"}"},
		`[headers.name, 1]`:      {`["M\ufffd",1]`, "[\"M\ufffd\",1]"},
		`{name: headers.name}`:   {`{"name":"M\ufffd"}`, "{\"name\":\"M\ufffd\"}"},
		`[headers.name]`:         {`["M\ufffd"]`, "[\"M\ufffd\"]"},
		`toJSON(headers.name)`:   {`"\"M\\ufffd\""`, `"\"M\\ufffd\""`},
		`toJSON([headers.name])`: {`"[\n  \"M\\ufffd\"\n]"`, `"[\n  \"M\\ufffd\"\n]"`},
	} {
		for _, source := range []string{source, "let unused = 0; " + source} {
			v, _, err := evaluate(t, openJSON, source, broken)
			if err != nil {
				t.Fatal(err)
			}
			key, err := v.AppendCanonical(nil)
			if got := [2]string{show(v), string(key)}; err != nil || got != want {
				t.Errorf("%s gives the value and the key %+q, want %+q; error: %v", source, got, want, err)
			}
		}
	}
}
