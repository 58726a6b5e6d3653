package notation

import "testing"

func isRespelled(deleted string, suspect Suspicion, rows ...string) bool {
	var s Spelling
	for _, key := range rows {
		s.Add([]byte(key))
	}
	return s.Respelled([]byte(deleted), suspect) != nil
}

func TestEachOtherSpellingOfAValueIsFound(t *testing.T) {
	for _, spellings := range [][]string{
		{"7", "07", "007", "+7", " 7", "7 ", "7.0", "7.00", "7e0", "0.7E1"}, {"0", "00"}, {"-1.5", "-1.50", "-01.5"},
		{`["a","7"]`, `["a","07"]`}, {`{"id":"7"}`, `{"id":"07"}`}, {"true", "TRUE", "t", "yes", "1"},
		{"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "a0eebc999c0b4ef8bb6d6bb9bd380a11"},
		{"1970-01-02", "1970-01-02 00:00:00", "1970-01-02T00:00:00Z", "1970-01-02T00:00:00.000Z", "86400000"},
		{"1970-01-02T01:00:00+01:00", "1970-01-02T02:00:00+02:00"}, {"08:00", "8:00", "08:00:00"},
	} {
		for _, is := range spellings {
			for _, was := range spellings {
				if got := isRespelled(was, NoValues, is); got != (was != is) {
					t.Errorf("%q counts as respelled beside %q: %t", was, is, got)
				}
			}
		}
	}
}

func TestOtherRowsTellTheSpelling(t *testing.T) {
	for _, c := range []struct {
		deleted string
		suspect Suspicion
		rows    []string
		want    bool
	}{
		{"7", NoValues, []string{"123", "-45"}, false}, {"7", AllValues, []string{"123"}, true},
		{"7", AllValues, []string{"123", "8"}, false}, {"7", NoValues, []string{"123", "045"}, true},
		{"007", AllValues, []string{"123", "045"}, false}, {"1.50", NoValues, []string{"1.25", "2.00"}, false},
		{"7", NoValues, nil, false}, {"007", NoValues, nil, true}, {"ann", AllValues, []string{"007"}, false},
		{`[7]`, Strings, nil, false}, {`["7"]`, Strings, nil, true}, {"7.0", Strings, nil, true},
	} {
		if got := isRespelled(c.deleted, c.suspect, c.rows...); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func FuzzAHeaderDoesNotDependOnTheOrderOfRows(f *testing.F) {
	f.Add(`["007",1]`, `{"a":"7"}`, `7.0`)
	f.Fuzz(func(t *testing.T, deleted, a, b string) {
		if isRespelled(deleted, Strings, a, b) != isRespelled(deleted, Strings, b, a) {
			t.Error("the orders differ")
		}
	})
}
