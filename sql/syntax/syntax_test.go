package syntax

import (
	"strings"
	"testing"
)

func tree(e *Expr) string {
	parts := []string{e.Text + e.Name.Text}
	if e.Args == nil {
		return parts[0]
	}
	for _, arg := range e.Args {
		parts = append(parts, tree(arg))
	}
	return "(" + strings.Join(parts, " ") + ")"
}

func TestPrecedenceAndSpellings(t *testing.T) {
	for text, want := range map[Source]string{
		"a or b AND not c = d":               "(OR a (AND b (NOT (= c d))))",
		"a - b - c * -d":                     "(- (- a b) (* c (- d)))",
		"a-1":                                "(- a 1)",
		"a != b IS NOT NULL":                 "(NOT (IS NULL (<> a b)))",
		"a NOT BETWEEN 1 AND b + 2 AND c":    "(AND (NOT (BETWEEN a 1 (+ b 2))) c)",
		"a || b LIKE 'it''s' ESCAPE '!'":     "(LIKE (|| a b) it's !)",
		"-a::INT":                            "(- (:: a))",
		"`a``b` /* c */ */**/ \"x y\" -- d":  "(* a`b x y)",
		"TRIM(LEADING 'x' FROM date)":        "(LTRIM date x)",
		"INTERVAL '1.5 minutes' + 007 + .50": "(+ (+ 90000 7) 0.50)",
	} {
		if e, err := ParseExpr(text); err != nil || tree(e) != want {
			t.Errorf("%s: %s (%v), want %s", text, tree(e), err, want)
		}
	}
}

func TestEveryUnsupportedConstructIsRefusedWithAdvice(t *testing.T) {
	for before, constructs := range map[string][]construct{
		"":              unsupportedStatements,
		"SELECT a FROM": unsupportedInputs, "SELECT a FROM t": unsupportedAfterInput,
		"SELECT a FROM t x":        unsupportedAfterInput,
		"SELECT a FROM t GROUP BY": unsupportedGroups, "SELECT b FROM t": unsupportedClauses,
		"SELECT 1 +": unsupportedOperands,
		"SELECT t.a": unsupportedOperators, "SELECT f()": unsupportedAfterCall, "SELECT f(a": unsupportedInCall,
		"CREATE TABLE t (a": unsupportedTypes,
	} {
		for _, c := range constructs {
			for phrase := range strings.SplitSeq(c.starts, "|") {
				_, err := Parse(Source(before + " " + phrase))
				if err == nil || int(err.Pos) != len(before)+1 || !strings.HasSuffix(err.Message, "is not supported; "+c.instead) {
					t.Errorf("%s %s: %+v", before, phrase, err)
				}
			}
		}
	}
}

func TestLimits(t *testing.T) {
	for _, piece := range []string{"(", "NOT ", "- ", "1+", "f(", "CASE WHEN ", "* FROM (SELECT "} {
		if _, err := Parse(Source("SELECT " + strings.Repeat(piece, 1000))); err == nil ||
			!strings.Contains(err.Message, "200 levels") {
			t.Errorf("%q repeated: %v", piece, err)
		}
	}
	if _, err := Parse(Source(strings.Repeat(" ", MaxScript+1))); err == nil {
		t.Error("a script above the limit is accepted")
	}
}

func TestErrorsShowNoOptionValues(t *testing.T) {
	for _, text := range []Source{
		"SET 'password' = 'hunter2'; SELEC", "SELEC 1; SET 'password' = 'hunter2'", "SET 'password' 'hunter2'",
		"SET password = hunter2; SELEC", `SET 'password' = "hunter2"`, "SET 'password' = 'hunter2",
		"SET 'password' = 'a'hunter2''",
		"CREATE TABLE t (a IN) WITH ('password' = 'hunter2')", "CREATE TABLE t (a INT) WHIT ('password' = 'hunter2')",
		"CREATE TABLE t (a INT) WITH ('password' = 'hunter2' 'b' = 'c')", "SELECT 1 SET 'password' = 'hunter2'",
	} {
		if _, err := Parse(text); err == nil || strings.Contains(err.Message+text.Excerpt(err.Pos), "hunter2") {
			t.Errorf("%s: the error is missing or shows the value: %v", text, err)
		}
	}
}

func TestTheCaretCountsCharacters(t *testing.T) {
	const text Source = "SET 'a' = 'b';\n\tSELECT 'é' ? 1\nFROM t"
	_, err := Parse(text)
	if line, column := text.Position(err.Pos); line != 2 || column != 13 {
		t.Errorf("the error is at %d:%d, want 2:13", line, column)
	}
	if got := text.Excerpt(err.Pos); got != "   SELECT 'é' ? 1\n              ^" {
		t.Errorf("the excerpt is\n%s", got)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("CREATE TABLE t (a DECIMAL(5,2) PRIMARY KEY, b AS a+1, WATERMARK FOR c AS c - INTERVAL '1' DAY) WITH ('a'='b');")
	f.Add("EXPLAIN INSERT INTO t (a) WITH v AS (SELECT /*+ H('a'='b') */ t.* FROM HOP(t, " +
		"c, 1)) SELECT 1e3 UNION ALL SELECT `x`")
	f.Add("SELECT CASE a WHEN DATE '2026-01-01' THEN TRIM(b) END, COUNT(*) FILTER (WHERE a IN (1)) FROM t GROUP BY 1 -- c")
	f.Add("SET a.b-c=5s; USE d; DROP VIEW IF EXISTS d.v; CREATE TABLE t DISTRIBUTED INTO 2 BUCKETS LIKE u (EXCLUDING ALL)")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := Parse(Source(text)); err != nil {
			if line, _ := Source(text).Position(err.Pos); line < 1 || strings.Count(Source(text).Excerpt(err.Pos), "\n") > 1 {
				t.Errorf("%q has no valid place", err)
			}
		}
	})
}
