package rowfile

import (
	"strings"
	"testing"
)

func TestALenientLayoutHidesNoRows(t *testing.T) {
	layout := &Layout{Columns: []Column{{Name: "a"}, {Name: "b"}}, Separator: '§', Comments: true, Lenient: true}
	for text, want := range map[string]string{
		"\ufeff\ufeff#c\n\n x§\"§\n\"\n5\"": `3{"a":" x","b":"§\n"} 5{"a":"5\""} .`,
		"\"x\n1\n2\n":                       "f:1: the quote is not closed",
		"\"x\"y\n1\xff2\n3": `1f:1: text follows the closing quote; write "" for a quote inside quotes ` +
			`2f:2: the row is not UTF-8 text; save the file as UTF-8 3{"a":"3"} .`,
	} {
		if got := readAll(t, layout.NewReader("f", strings.NewReader(text))); !strings.HasPrefix(got, want) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}
