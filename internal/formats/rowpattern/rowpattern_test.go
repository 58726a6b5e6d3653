package rowpattern

import (
	"slices"
	"strings"
	"testing"
)

func TestCanonicalTexts(t *testing.T) {
	for text, want := range map[string]string{
		"a{1}b{0,}\nc{ 1 , }? d{,1}": "a b* c+? d?", "a{3}? b{2,5}? c?? d{,4} a{2,}": "a{3} b{2,5}? c?? d{0,4} a{2,}",
	} {
		if got, err := Parse(Tokens(text)); err != nil || got.String() != want {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
}

func TestErrorsNameTheirToken(t *testing.T) {
	for text, want := range map[string]int{
		"": 0, "a* b?": 0, "a | b": 1, "a (b)": 1, "^a": 0, "a {- b -}": 1, "a{0}": 3, "a{3,2}": 5, "a{2": 3, "a++": 2,
		"a{1,1000001}": 4, "a, b": 1, strings.Repeat("a ", 33): 32,
	} {
		if _, err := Parse(Tokens(text)); err == nil || err.Token != want {
			t.Errorf("%q gives %#v, want an error at token %d", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("a b*? c{2,5} d{,3}? e??")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(Tokens(text))
		if err != nil && err.Token > len(Tokens(text)) {
			t.Errorf("%#v lies beyond the text", err)
		}
		if again, _ := Parse(Tokens(p.String())); !slices.Equal(p, again) {
			t.Errorf("%v reads back as %v", p, again)
		}
	})
}
