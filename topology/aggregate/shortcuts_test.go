package aggregate

import (
	"testing"

	"github.com/weirstream/weir/topology/row"
)

// The order of such numbers is not transitive, so a partial result cannot always keep only its best.
func TestPartialExtremesOfNearlyEqualNumbers(t *testing.T) {
	const large = 1 << 60
	values := []row.Value{row.OfInt(large - 1), row.OfInt(large), row.OfInt(large + 20), row.OfFloat(large)}
	for _, text := range []string{"1152921504606846970.0", "1152921504606846990.0", "1152921504606847010.0"} {
		v, err := row.FromJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, v)
	}

	n := len(values)
	for _, function := range []Function{Min, Max} {
		best := func(a, b row.Value) row.Value {
			if function == Min && less(b, a) || function == Max && less(a, b) {
				return b
			}
			return a
		}
		for i := range n * n * n {
			stored, a, b := values[i%n], values[i/n%n], values[i/n/n]
			partial := partialColumn{function: function}
			partial.add(a)
			partial.add(b)

			got := stored
			for terms := partial.terms; len(terms) > 0; {
				end := row.FixedSize + int(row.TextSize(terms))
				got = best(got, row.Fixed(terms, terms[row.FixedSize:end]))
				terms = terms[end:]
			}
			if want := best(best(stored, a), b); got != want {
				t.Errorf("%s of %v, %v and %v is %v, want %v", function, stored, a, b, got, want)
			}
		}
	}
}

// The results are the same without this path, so no other test notices its loss.
func TestArgumentsThatChangeNoTextAreFoldedInPlace(t *testing.T) {
	layout := Layout{Fields: []Field{{Name: "a", Function: "first"}, {Name: "b", Function: "first"}}}
	v := value{shape: layout.shape()}
	stored := append(make([]byte, v.size), "text"...)
	row.OfString("text").PutFixed(stored[v.places[0]:])

	folded := newInPlace(v.shape, false).add(stored, []row.Value{row.OfString("later"), row.OfInt(7)})
	if got := row.Fixed(stored[v.places[1]:], nil); !folded || got != row.OfInt(7) {
		t.Errorf("folded is %t, and b is %v", folded, got.Go())
	}
}
