package topology

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/verb"
)

func keyedBy(t *testing.T, key string) *Blueprint {
	t.Helper()
	return compile(t, Spec{
		Job:       "job",
		Sources:   []SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Operators: []OperatorSpec{{Name: "total", From: []string{"in"}, Key: key, Args: countAll}},
		Sinks:     []SinkSpec{{Name: "out", Topic: "out", From: []string{"total"}}},
	}).Blueprint()
}

func TestAPlanWithADeepExpressionCanBeRead(t *testing.T) {
	path := strings.Repeat("?.a", 2600)
	stored, err := ParseBlueprint([]byte(keyedBy(t, "shop"+path).Text()))
	if err != nil {
		t.Fatal(err)
	}
	for field, changed := range map[string]bool{"shop": false, "item": true} {
		if got := transitionTo(Compare(stored, keyedBy(t, field+path), noSameKeys), "total"); got.KeyChanged != changed {
			t.Errorf("with %s, KeyChanged is %t", field, got.KeyChanged)
		}
	}
}

func TestAPlanStoresASharedOperandOnce(t *testing.T) {
	const depth = 8
	key := strings.Repeat("(0 < ", depth) + "inner" + strings.Repeat(" < 9 ? 1 : 2)", depth)
	if n := strings.Count(keyedBy(t, key).Text(), `"name":"inner"`); n != 1 {
		t.Errorf("the plan has the field %d times", n)
	}
}

func TestTheDurationsOfARetimeAreComparedByMeaning(t *testing.T) {
	retimed := func(earlier string) *Blueprint {
		return compiled(t, func(s *Spec) {
			s.Sources[0].Time = section("time", "disorder", "5s")
			s.Operators[0].Args = []verb.Arg{
				{Name: "retime", Items: []verb.Arg{{Name: "from", Text: "ms"}, {Name: "earlier", Text: earlier}}},
			}
		})
	}
	for earlier, same := range map[string]bool{"60s": true, "2m": false} {
		if got := Compare(retimed("1m"), retimed(earlier), noSameKeys)[0].Changes[0]; got.Unchanged != same {
			t.Errorf("with %s, Unchanged is %t", earlier, got.Unchanged)
		}
	}
}
