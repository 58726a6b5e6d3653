package syntax

import (
	"slices"
	"testing"
)

func FuzzSplit(f *testing.F) {
	for text, want := range map[Source]int{
		"SELECT ';' -- ;\n/* ; */ `;`": 0, "SELECT 1; DROP VIEW v; SEL": 2, "SELECT “a”, 1x, \"\";": 1,
		"SELECT 'it''s;": 0, "/* ;": 0,
		"EXECUTE STATEMENT SET BEGIN INSERT INTO a SELECT CASE WHEN b THEN 1 END; END;": 1,
	} {
		if got, _ := Split(text); len(got) != want {
			f.Errorf("%q has the statements %q, want %d", text, got, want)
		}
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		statements, joined := Split(Source(text))
		for _, s := range slices.Backward(statements) {
			joined = s + joined
			if _, err := ParseCommand(s); err != nil && int(err.Pos) > len(s) {
				t.Errorf("the error is outside of %q", s)
			}
			if line := Source(s.OneLine()); line != "" && !slices.Equal(line.Words(), s.Words()) {
				t.Errorf("%q became %q", s, line)
			}
		}
		if string(joined) != text {
			t.Errorf("the parts give %q", joined)
		}
	})
}
