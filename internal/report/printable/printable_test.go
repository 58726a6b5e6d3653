package printable

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestText(t *testing.T) {
	got := Text("ä \"a\"\x1b[2J\n\xff\u009b\u202e\x7f")
	if want := `ä "a"\x1b[2J\n\xff\u009b\u202e\x7f`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzEscapes(f *testing.F) {
	f.Add("a\x1b\u009b\u202e\x7f\xff😀\\")
	f.Fuzz(func(t *testing.T, s string) {
		if got := Text(s); strings.ContainsFunc(got, unsafe) || !utf8.ValidString(got) {
			t.Errorf("Text gives %q", got)
		}
		s = strings.ToValidUTF8(s, "")
		text, _ := json.Marshal(s)
		var back string
		if err := json.Unmarshal(JSON(text), &back); err != nil || back != s ||
			strings.ContainsFunc(string(JSON(text)), unsafe) {
			t.Errorf("JSON gives %q: %v", JSON(text), err)
		}
	})
}

func TestJSONFindsAnUnsafeCharacterAtEachPosition(t *testing.T) {
	for char, escaped := range map[string]string{"\x7f": `\u007f`, "\u202e": `\u202e`, "ä": "ä", "~": "~"} {
		for n := range 20 {
			before, after := `"`+strings.Repeat("~", n), strings.Repeat("a", 20-n)+`"`
			got := string(AppendJSON([]byte("x"), []byte(before+char+after)))
			if want := "x" + before + escaped + after; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}
