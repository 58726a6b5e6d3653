package stablejson

import (
	"encoding/json"
	"testing"
)

type name string

type hidden string

func (hidden) MarshalText() ([]byte, error) { return []byte("hidden"), nil }

// The expected texts are those of encoding/json in Go 1.26.
func TestInvalidUTF8KeepsItsSpelling(t *testing.T) {
	latin1 := "M\xfcller"
	for want, value := range map[string]any{
		`"M\ufffdller"`:                      latin1,
		"\"\ufffd\"":                         "\ufffd",
		"\"\ufffd\\ufffd\\ufffdé\"":          "\ufffd\xe2\x82é",
		`"\ufffd\u003c\u2028\"\\\n\u0001"`:   "\xff<\u2028\"\\\n\x01",
		`{"a":[1.5,null],"\ufffd":"\ufffd"}`: map[string]any{"\xff": "\x80", "a": []any{1.5, nil}},
		`["\ufffd","hidden",1.50,"/w=="]`:    []any{name("\xff"), hidden("\xff"), json.Number("1.50"), []byte{0xff}},
		`{"Name":"M\ufffdller"}`:             struct{ Name *string }{&latin1},
	} {
		if got, err := Marshal(value); err != nil || string(got) != want {
			t.Errorf("%+q gives %s, want %s; error: %v", value, got, want, err)
		}
	}
}

func TestRareFieldsKeepTheirMeaning(t *testing.T) {
	type address struct{ City string }
	type embedding struct {
		address `json:"address"`
	}
	type quoting struct {
		Name string `json:"name,string"`
	}
	for _, value := range []any{embedding{address{"M\ufffdnchen"}}, quoting{"M\xfc"}} {
		want, _ := json.Marshal(value)
		if got, err := Marshal(value); err != nil || string(got) != string(want) {
			t.Errorf("%+q gives %s, want %s; error: %v", value, got, want, err)
		}
	}
}
