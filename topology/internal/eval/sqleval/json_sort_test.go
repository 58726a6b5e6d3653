package sqleval

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// compareSorted checks sortedJSON against a round trip through the trees of encoding/json.
func compareSorted(t *testing.T, text string) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var document any
	if err := decoder.Decode(&document); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	var want bytes.Buffer
	encoder := json.NewEncoder(&want)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(document); err != nil {
		t.Fatal(err)
	}

	if got, err := sortedJSON([]byte(text)); err != nil || string(got.Text())+"\n" != want.String() {
		t.Fatalf("%q gives %q, %v; want %q", text, got.Text(), err, want.String())
	}
}

var stringParts = append(strings.Fields(`a b a , < & / é ！ 😀 \/ \" \\ \b \f \n \r \t \u0000 \u0008 \u001F `+
	`\u0061 \u00e9 \u2028 \ud83d \ude00 \ufffd`), " ", "\x7f", "\u2028", "\u2029", "\u2027", "\ufffd", "\xff", "\xe2\x80")

func randomDocument(random *rand.Rand, depth int) string {
	space := func() string { return randomJoin(random, []string{"", "", " ", "\r\n\t"}, 1) }
	quoted := func() string { return `"` + randomJoin(random, stringParts, 1+random.IntN(3)) + `"` }
	kind := random.IntN(2 + 3*min(depth, 1))
	switch kind {
	case 0:
		return space() + quoted() + space()
	case 1:
		scalars := strings.Fields("null true false 0 -0 1.50 1E+2 -1e999 123456789012345678901234567890")
		return space() + scalars[random.IntN(len(scalars))] + space()
	}

	parts := make([]string, random.IntN(1<<random.IntN(5)))
	for i := range parts {
		if kind > 2 {
			parts[i] = space() + quoted() + space() + ":"
		}
		parts[i] += randomDocument(random, depth-1)
	}
	if kind == 2 {
		return space() + "[" + strings.Join(parts, ",") + space() + "]"
	}
	return "{" + strings.Join(parts, ",") + space() + "}" + space()
}

func TestSortedJSONAgreesWithEncodingJSON(t *testing.T) {
	for seed := range testrun.Seeds(t, 200) {
		random := rand.New(rand.NewPCG(seed, 1))
		for range 100 {
			compareSorted(t, randomDocument(random, 3))
		}
	}
}

func FuzzSortedJSON(f *testing.F) {
	f.Add(` {"b": [1.0, "\b\u2028"], "a": {}, "\u0062": null} `)
	f.Fuzz(func(t *testing.T, text string) {
		if len(text) < 400 && json.Valid([]byte(text)) { // a longer text may be nested too deeply
			compareSorted(t, text)
		}
	})
}

// A VARIANT inside a nested value keeps the spelling of its record until it is written.
func TestAVariantIsWrittenAlikeAloneAndInsideANestedValue(t *testing.T) {
	for _, text := range []string{`"a\/b"`, `"\u00e9"`, `"\b"`, `-0`, `1.50`, `1E2`, `{"b":"\/","a":-0}`} {
		want, err := jsonValue(t, text).AppendJSON(nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, form := range map[string]string{
			"ARRAY<VARIANT>": `[%s]`, "MAP<STRING, VARIANT>": `{"k":%s}`, "ROW<l ARRAY<VARIANT>>": `{"l":[%s]}`,
		} {
			got, err := layoutOf(mustParseType(t, name)).written(jsonValue(t, fmt.Sprintf(form, text)), []byte("T"))
			if want := fmt.Sprintf(form, want); err != nil || string(got.Text()) != want {
				t.Errorf("%s in %s is written as %s, %v; want %s", text, name, got.Text(), err, want)
			}
		}
	}
}

func TestSortedJSONTakesTheDeepestDocument(t *testing.T) {
	const levels = 200
	compareSorted(t, strings.Repeat(`{"b":1,"a":[`, levels/2)+strings.Repeat(`]}`, levels/2))
}

func TestJSONRefusesAByteOrderMark(t *testing.T) {
	if got := evaluate(t, "JSON('\ufeff{}')"); !strings.HasPrefix(got, "error: the argument of JSON starts with") {
		t.Error(got)
	}
	if got := evaluate(t, "JSON(REPLACE('\ufeff{ }', '\ufeff', ''))"); got != "{}" {
		t.Error(got)
	}
}
