package topology

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

// doubling returns a blueprint whose last operator has a key with a meaning that doubles with each map.
func doubling(t *testing.T, maps int, first string) *Blueprint {
	t.Helper()
	spec := Spec{
		Job:       "job",
		Sources:   []SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Operators: []OperatorSpec{{Name: "m0", From: []string{"in"}, Args: spectest.Map("a", first, "b", "y")}},
		Sinks:     []SinkSpec{{Name: "out", Topic: "out", From: []string{"total"}}},
	}
	for i := range maps {
		spec.Operators = append(spec.Operators, OperatorSpec{
			Name: fmt.Sprint("m", i+1), From: []string{fmt.Sprint("m", i)},
			Args: spectest.Map("a", "a + b", "b", "a - b"),
		})
	}
	spec.Operators = append(spec.Operators, OperatorSpec{
		Name: "total", From: []string{fmt.Sprint("m", maps)}, Key: "a", Args: countAll,
	})
	return compile(t, spec).Blueprint()
}

// Releases without digests have stored meanings of any length.
func TestALongStoredMeaningMatchesItsDigest(t *testing.T) {
	const maps = 17
	a, b := "x", "y"
	for range maps {
		inputs := " where a = " + a + ", b = " + b
		a, b = "a + b"+inputs, "a - b"+inputs
	}
	inFull := doubling(t, maps, "x")
	inFull.Operator("total").KeyMeans = a
	inFull.Operator("total").Step = nil
	for name, stored := range map[string]*Blueprint{"in full": inFull, "as a digest": doubling(t, maps, "x")} {
		for first, continues := range map[string]bool{"x": true, "(x)": true, "z": false} {
			if got := transitionTo(Compare(stored, doubling(t, maps, first), noSameKeys), "total"); got.Empty == continues {
				t.Errorf("stored %s, now from %s: Empty is %v", name, first, got.Empty)
			}
		}
	}
}
