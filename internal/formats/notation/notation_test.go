package notation

import (
	"encoding/json"
	"testing"
)

func TestOnlyValuesMayDiffer(t *testing.T) {
	groups := [][]string{
		{`7`, `ann`, `a b`, `[x`, ``}, {`"7"`, `"a:\""`}, {`[7,1]`, `[-1.5,true]`}, {`["7",1]`}, {`[7, 1]`},
		{`{"a":7,"b":1}`, `{"a":8,"b":2}`}, {`{"b":1,"a":7}`}, {`{"A":7,"b":1}`}, {`{"a":"7","b":1}`},
	}
	for i, group := range groups {
		var s Set
		s.Add([]byte(group[0]))
		for j, others := range groups {
			for _, key := range others {
				if got := s.Has([]byte(key)); got != (i == j) {
					t.Errorf("%s is written like %s: %t", key, group[0], got)
				}
			}
		}
	}
}

func FuzzAStringIsNoPartOfTheNotation(f *testing.F) {
	f.Add(`{"a\\":["\""]}`)
	f.Fuzz(func(t *testing.T, text string) {
		of([]byte(text))
		key, err := json.Marshal([]string{text})
		if err != nil || of(key) != of([]byte(`[""]`)) {
			t.Errorf("%s has its own notation, with the error %v", key, err)
		}
	})
}
