package sql

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

// doubles has each kind of DOUBLE in its order, and then null.
var doubles = []string{`"-Infinity"`, "1", "5", `"Infinity"`, `"NaN"`, "null"}

const nanIndex, nullIndex = 4, 5

// truth is FALSE, UNKNOWN or TRUE, in the order in which AND takes the least and OR the greatest.
type truth int

func (v truth) String() string { return [...]string{"false", "null", "true"}[v] }

// compared applies an operator to two of doubles, by the comparisons of Go. Rows match by equality as
// they do by a key.
func compared(a int, operator string, b int, byKey bool) truth {
	if a == nullIndex || b == nullIndex {
		return 1
	}
	values := []float64{math.Inf(-1), 1, 5, math.Inf(1), math.NaN()}
	x, y := values[a], values[b]
	isEqual := x == y || byKey && a == b
	if map[string]bool{"<": x < y, "<=": x <= y, ">": x > y, ">=": x >= y, "=": isEqual, "<>": !isEqual}[operator] {
		return 2
	}
	return 0
}

// Each row of t has a set of doubles, whose number is s, and the operand x.
func TestANYAndALLCompareWithEachRow(t *testing.T) {
	var lines []string
	sets := 1 << len(doubles)
	for s := range sets {
		var members []string
		for i, value := range doubles {
			if s&(1<<i) != 0 {
				members = append(members, value)
			}
		}
		for i, x := range doubles {
			lines = append(lines, fmt.Sprintf(`{"s":%d,"i":%d,"x":%s,"inSet":%t,"members":[%s]}`,
				s, i, x, s&(1<<i) != 0, strings.Join(members, ",")))
		}
	}

	for _, operator := range []string{"<", "<=", ">", ">=", "=", "<>"} {
		var want []string
		for row := range sets * len(doubles) {
			some, all := truth(0), truth(2)
			for i := range doubles {
				if s, x := row/len(doubles), row%len(doubles); s&(1<<i) != 0 {
					// = ANY is IN, and <> ALL is NOT IN.
					some = max(some, compared(x, operator, i, operator == "="))
					all = min(all, compared(x, operator, i, operator == "<>"))
				}
			}
			want = append(want, fmt.Sprintf(`{"a":%v,"b":%v}`, some, all))
		}
		for _, rows := range []string{
			"(SELECT x FROM t u WHERE u.s = t.s AND inSet)", "(SELECT m FROM UNNEST(members) AS m)",
		} {
			text := fmt.Sprintf("SELECT x %s ANY %s a, x %[1]s ALL %[2]s b FROM t ORDER BY s, i", operator, rows)
			got := strings.Split(finalRowsOver(t, "s INT, i INT, x DOUBLE, inSet BOOLEAN, members ARRAY<DOUBLE>",
				strings.Join(lines, "\n"), text), "\n")
			for i := range want {
				if i >= len(got) || got[i] != want[i] {
					t.Fatalf("%s\ngives %s for %s, want %s", text, got[min(i, len(got)-1)], lines[i], want[i])
				}
			}
		}
	}
}

func TestOverSortsNaNAsOrderByDoes(t *testing.T) {
	ranked := []int{nanIndex, 1, 3, nanIndex, 0, 2, 1}
	var lines []string
	for i, x := range ranked {
		lines = append(lines, fmt.Sprintf(`{"i":%d,"x":%s}`, i, doubles[x]))
	}
	for direction, sign := range map[string]int{"ASC": 1, "DESC": -1} {
		var want []string
		for _, x := range ranked {
			count := func(most int) int {
				return len(slices.DeleteFunc(slices.Clone(ranked), func(y int) bool { return sign*cmp.Compare(y, x) > most }))
			}
			want = append(want, fmt.Sprintf(`{"r":%d,"n":%d}`, count(-1)+1, count(0)))
		}
		text := "SELECT RANK() OVER w r, COUNT(*) OVER w n FROM t WINDOW w AS (ORDER BY x " + direction + ") ORDER BY i"
		if got := finalRowsOver(t, "i INT, x DOUBLE", strings.Join(lines, "\n"), text); got != strings.Join(want, "\n") {
			t.Errorf("%s gives\n%s\nwant %s", text, got, want)
		}
	}
}

func TestAnEqualityOfAJoinMatchesNaNWhetherOrNotItIsTheKey(t *testing.T) {
	const lines = `{"k":1,"x":"NaN"}` + "\n" + `{"k":2,"x":2}`
	const byKey = "(SELECT k, MAX(x) x FROM t GROUP BY k)"
	for text, want := range map[string]string{
		"t a JOIN t b ON a.k = b.k AND a.x = b.x":                                       "2",
		byKey + " a JOIN " + byKey + " b ON a.k = b.k AND a.x = b.x":                    "2",
		byKey + " a LEFT JOIN " + byKey + " b ON a.k = b.k AND a.x = b.x WHERE b.k > 0": "2",
		"t a JOIN t b ON a.k = b.k AND a.x = b.x AND a.x = a.x":                         "1",
		"t a JOIN UNNEST(ARRAY[a.x, 7]) AS u(m) ON x = m":                               "2",
		"t a JOIN UNNEST(ARRAY[a.x, 7]) AS u(m) ON x = m AND m = m":                     "1",
		"t a JOIN UNNEST(ARRAY[a.x, 7]) AS u(m) ON TRUE WHERE x = m":                    "1",
		"t a JOIN t b ON a.k = b.k WHERE a.x = b.x":                                     "1",
		"t a WHERE x IN (SELECT x FROM " + byKey + " b WHERE b.k = a.k)":                "2",
		"t a WHERE x IN (SELECT MAX(x) FROM t)":                                         "1",
		"t a WHERE x NOT IN (SELECT MAX(x) FROM t)":                                     "1",
		"t a WHERE (k, x) IN (SELECT k, x FROM t) IS TRUE":                              "2",
		"t a WHERE CAST('NaN' AS DOUBLE) IN (SELECT x FROM t)":                          "2",
	} {
		if got := finalRowsOver(t, "k INT, x DOUBLE", lines, "SELECT COUNT(*) n FROM "+text); got != `{"n":`+want+`}` {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}

// With OR, the equality is a plain comparison, and cannot become the key of a join.
func TestAnEqualityInACorrelatedSubqueryIsFalseForNaN(t *testing.T) {
	const lines = `{"k":1,"x":"NaN"}` + "\n" + `{"k":2,"x":2}` + "\n" + `{"k":3}`
	tables := []string{"t", "(SELECT x, MAX(k) k FROM t GROUP BY x)", "(SELECT k, MAX(x) x FROM t GROUP BY k)"}
	for query, want := range map[string]string{
		"WHERE EXISTS (SELECT 1 FROM %s b WHERE %s)":                    "2",
		"WHERE NOT EXISTS (SELECT 1 FROM %s b WHERE %s)":                "4",
		"WHERE a.k IN (SELECT k FROM %s b WHERE %s)":                    "2",
		"WHERE (SELECT COUNT(*) FROM %s b WHERE %s) = 0":                "4",
		"WHERE (SELECT MAX(k) FROM %s b WHERE %s AND b.k >= a.k) = a.k": "2",
		", LATERAL (SELECT k AS j FROM %s b WHERE %s) c":                "2",
	} {
		for i := range len(tables) * len(tables) {
			for _, equality := range []string{"b.x = a.x", "(b.x = a.x OR b.k < 0)"} {
				text := "SELECT SUM(a.k) n FROM " + tables[i%len(tables)] + " a " +
					fmt.Sprintf(query, tables[i/len(tables)], equality)
				if got := finalRowsOver(t, "k INT, x DOUBLE", lines, text); got != `{"n":`+want+`}` {
					t.Errorf("%s gives %s, want %s", text, got, want)
				}
			}
		}
	}
}

// A job keeps its state only if its stored plan stays the same.
func TestAStoredPlanHasNoRulesForNaN(t *testing.T) {
	for _, value := range []string{
		"RANK() OVER (ORDER BY x)", "IF(x < ANY (SELECT (x) + CHAR_LENGTH(')') FROM s), 1, 0)",
		"IF(x > ALL (SELECT x FROM s), 1, 0)", "(SELECT COUNT(*) FROM s b WHERE b.x = s.x)",
		"(SELECT COUNT(*) FROM s b JOIN UNNEST(ARRAY[b.x, 7]) AS u(m) ON b.x = m)",
	} {
		g := load(t, "job.sql", `SET pipeline.name = ranks;
CREATE TABLE s (k INT PRIMARY KEY NOT ENFORCED, x DOUBLE) `+upserts+`'in');
CREATE TABLE o (k INT PRIMARY KEY NOT ENFORCED, v BIGINT) `+upserts+`'out');
INSERT INTO o SELECT k, `+value+` FROM s`).Graph
		if stored := g.Blueprint().Text(); strings.Contains(stored, "NAN_") {
			t.Errorf("%s is stored as %s", value, stored)
		}
		if topology.ChangedResults(g) == nil {
			t.Errorf("an upgrade does not warn of %s", value)
		}
	}
}

// The joins keep the order that they had with commas, so their conditions move from ON to WHERE.
func TestAnEqualityOfAReorderedJoinMatchesNaN(t *testing.T) {
	script := func(from string) offline.Options {
		return load(t, "job.sql", `SET pipeline.name = pairs;
CREATE TABLE s (k INT PRIMARY KEY NOT ENFORCED, x DOUBLE) `+upserts+`'in');
CREATE TABLE o (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) `+upserts+`'out');
INSERT INTO o SELECT 0, COUNT(*) FROM `+from+` a.k = c.k AND b.k = c.k AND a.x = c.x`)
	}
	job, err := offline.Start(script("s a, s b, s c WHERE"))
	must(t, err)
	defer job.Close()
	must(t, send(t, job, "in", `{"k":1}`, `{"k":1,"x":1}`))
	must(t, job.Restart(script("s a JOIN s b ON TRUE JOIN s c ON")))
	must(t, send(t, job, "in", `{"k":2}`, `{"k":2,"x":"NaN"}`))
	if got := compactedTopic(job, "out")[`{"k":0}`]; got != `{"k":0,"n":2}` {
		t.Errorf("got %s, want two pairs", got)
	}
}

func TestAnotherSpellingOfNaNGetsAdviceThatWorks(t *testing.T) {
	for spelling, want := range map[string]string{
		"nan": "NaN", "-nan": "NaN", "NAN": "NaN", "-1.#IND": "NaN", "inf": "Infinity", "+Inf": "Infinity",
		"-INF": "-Infinity", "infinity": "Infinity", "-∞": "-Infinity",
	} {
		line := `{"x":"` + spelling + `"}`
		_, advice, _ := strings.Cut(finalRowsOver(t, "x DOUBLE", line, "SELECT x FROM t"), "and use ")
		advice, _, _ = strings.Cut(advice, "AS DOUBLE)")
		if got := finalRowsOver(t, "x STRING", line, "SELECT "+advice+"AS DOUBLE) v FROM t"); got != `{"v":"`+want+`"}` {
			t.Errorf("%s: the advice %q gives %s", spelling, advice, got)
		}
	}
	for _, bare := range []string{"NaN", "nan", "Infinity", "-Infinity", "-inf"} {
		got := finalRowsOver(t, "x DOUBLE", `{"x":`+bare+`}`, "SELECT x FROM t")
		if !strings.Contains(got, "JSON has no number") {
			t.Errorf("%s gives %s", bare, got)
		}
	}
}
