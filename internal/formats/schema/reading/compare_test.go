package reading

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// parse returns testdata/tree.json after some replacements. That file has the stored form of a recursive
// message, and must stay readable.
func parse(t *testing.T, pairs ...string) *Schema {
	t.Helper()
	text, err := os.ReadFile("testdata/tree.json")
	if err != nil {
		t.Fatal(err)
	}
	d := json.NewDecoder(strings.NewReader(strings.NewReplacer(pairs...).Replace(string(text))))
	d.DisallowUnknownFields()
	s := new(Schema)
	if err := d.Decode(s); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestADifferenceReachesEachDepthOfARecursiveType(t *testing.T) {
	for _, c := range []struct{ pairs, want []string }{
		{nil, nil},
		{[]string{"RED", "PINK"}, []string{"color = RED", "children = RED"}},
		{[]string{`"color"`, `"hue"`}, []string{"hue", "children"}},
		{[]string{`"a list"`, `"a map from string"`}, []string{"children"}},
	} {
		var got []string
		for _, d := range Compare(parse(t), parse(t, c.pairs...)) {
			got = append(got, Earlier(d.String()).String())
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.pairs, got, c.want)
		}
	}
}

func TestATypeAtExponentiallyManyPathsIsBounded(t *testing.T) {
	const levels = 60
	doubling := func(leaf string) *Schema {
		s := &Schema{Match: ByNumber, Roots: []int{levels}, Types: []Type{{Form: leaf}}}
		for i := range levels {
			s.Add(Type{Form: "a message", Name: fmt.Sprint("M", i), Fields: []Field{
				{Name: "a", Number: 1, Types: []int{i}}, {Name: "b", Number: 2, Types: []int{i}},
			}})
		}
		return s
	}

	if got := Compare(doubling("string"), doubling("string")); got != nil {
		t.Errorf("equal schemas have %d differences", len(got))
	}
	got := Compare(doubling("string"), doubling("bytes"))
	if len(got) > 8*maxVisits || got[0].Path[0] != "a" || got[len(got)-1].Path[0] != "b" {
		t.Errorf("got %d differences, from %s to %s", len(got), got[0], got[len(got)-1])
	}
}
