//go:build integration

package sql

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// grammar has the forms of the symbols, which follow a #. The first form of each ends the recursion.
// «a¦b» is a for Weir and b for SQLite, which holds a decimal as cents. Every relation has the columns
// a and b of type #i, t of type #s and d of type #d.
var grammar = map[string][]string{
	"N": {"a", "b", "a", "b", "0", "1", "2", "(-3)", "CAST(NULL AS INT)"},
	"T": {"t", "t", "t", "'a'", "''", "'b c'"},
	"M": {"d", "d", "«1.25¦125»"},
	"o": {"=", "<>", "<", "<=", ">", ">="},
	"n": {"", "NOT"},
	"i": {
		"#N", "#N", "#i + #i", "#i - #i", "(#i) * #N % 7", "#i / NULLIF(#i, 0)", "#i % NULLIF(#i, 0)", "(- #i)", "ABS(#i)",
		"COALESCE(#i, #i)", "CASE WHEN #b THEN #i WHEN #b THEN #i END", "CASE #i WHEN #i THEN #i ELSE #i END",
		"«GREATEST¦MAX»(#i, #i)", "«CHAR_LENGTH¦LENGTH»(#s)", "CAST(#b AS INT)", "«CAST¦»(#d «AS INT¦/ 100»)",
		"«POSITION('a' IN¦INSTR(» #s«¦, 'a'»)",
	},
	"s": {
		"#T", "#T", "#s || #s", "UPPER(#s)", "TRIM(#s)", "SUBSTR(#s, 1 + ABS(#N), 2)", "REPLACE(#s, 'a', #T)", "IFNULL(#s, #s)",
		"CAST(#i AS «STRING¦TEXT»)", "NULLIF(#s, #s)", "«IF¦IIF»(#b, #s, #s)", "«LEAST¦MIN»(#s, #s)",
	},
	"d": {"#M", "(#d + #d)", "(#d - #d)", "(#d * (#N % 3))", "ABS(#d)", "COALESCE(#d, #d)"},
	"b": {
		"#N #o #N", "#i #o #i", "#s #o #s", "#d #o #d", "#b AND #b", "#b OR #b", "(#b OR #b)", "NOT #b", "#i IS #n NULL",
		"(#b) IS #n TRUE", "(#b) IS #n FALSE", "#i #n IN (#i, #N, 1)", "#i #n BETWEEN #i AND #i", "#s #n LIKE '%a_'",
		"#s #n LIKE #T || '%'", "#i «IS DISTINCT FROM¦IS NOT» #i",
	},
	"f": {"", "", "FILTER (WHERE #b)"},
	"I": {
		"COUNT(*)", "COUNT(*) #f", "COUNT(#s) #f", "COUNT(DISTINCT #i) #f", "COUNT(DISTINCT #d)", "COUNT(DISTINCT #s)", "SUM(#i) #f",
		"MIN(#i) #f", "MAX(#i)", "«¦CAST(»AVG(#i) #f«¦ AS INT)»", "#I - #I", "CAST(MIN(#b) AS INT)",
	},
	"S": {"MIN(#s) #f", "MAX(#s) #f"},
	"D": {"SUM(#d) #f", "MIN(#d)", "MAX(#d) #f"},
	"w": {"", "WHERE #b"},
	"h": {"TRUE", "TRUE", "#I #o #I", "#I #o 2"},
	"L": {"#i AS a, #i AS b, #s AS t, #d AS d"},
	"Q": {
		"SELECT #L FROM #R #w",
		"SELECT DISTINCT #L FROM #R #w",
		"SELECT a, #I AS b, t, #D AS d FROM #R #w GROUP BY t, a HAVING #h",
		"SELECT b + #i AS a, #I AS b, #S AS t, #D AS d FROM #R #w GROUP BY 1 HAVING #h",
		"SELECT DISTINCT #I AS a, b % 2 AS b, #S AS t, d FROM #R #w GROUP BY b, d",
		"SELECT #I AS a, #I AS b, #S AS t, #D AS d FROM #R #w HAVING #h " + global,
		"WITH «c¦c@» AS (#Q) SELECT #L FROM «c¦c@» #w",
	},
	"B": {"events", "timed", "latest"},
	"R": {
		"#B", "(#Q)", "(#Q)", "(#Q) x", "(SELECT #L FROM events #w UNION ALL SELECT #L FROM events #w)",
		"(SELECT «SECOND(window_end)¦(ts / 5000 + 1) * 5» AS a, #I AS b, t, #D AS d FROM «TUMBLE(timed, ts, INTERVAL '5' SECOND)¦timed» " +
			"#w GROUP BY t, «window_start, window_end¦1» HAVING #h)",
		"(SELECT «SECOND(window_end)¦(ts / 5000 + hop) * 5» AS a, #I AS b, #S AS t, #D AS d FROM " +
			"«HOP(timed, ts, INTERVAL '5' SECOND, INTERVAL '10' SECOND)¦timed, (SELECT 1 hop UNION SELECT 2)» " +
			"#w GROUP BY «window_start, window_end¦1»)",
	},
}

// global ends a query without GROUP BY, of which a job has no row while its input is empty.
const global = "/* global */"

var (
	symbol   = regexp.MustCompile(`#\w`)
	dialects = regexp.MustCompile(`«(.*?)¦(.*?)»`)
)

// expand replaces the symbols of a form. queries and operators are the levels that may still follow.
func expand(random *rand.Rand, form string, queries, operators int) string {
	form = strings.ReplaceAll(form, "@", fmt.Sprint(queries+10))
	return symbol.ReplaceAllStringFunc(form, func(s string) string {
		forms, queries, operators := grammar[s[1:]], queries, operators
		switch {
		case s == "#Q" && queries > 0:
			queries--
		case strings.Contains("isdbI", s[1:]) && operators > 0:
			operators--
		case strings.Contains("QisdbI", s[1:]), s == "#R" && queries == 0:
			forms = forms[:1]
		}
		return expand(random, forms[random.IntN(len(forms))], queries, operators)
	})
}

func randomQuery(random *rand.Rand) (weir, sqlite string) {
	both := expand(random, "SELECT a, b, t, «CAST(d * 100 AS BIGINT)¦d» AS d FROM (#Q)", 1+random.IntN(3), 1+random.IntN(3))
	return dialects.ReplaceAllString(both, "$1"), dialects.ReplaceAllString(both, "$2")
}

// change is a record. It is a tombstone if Deleted is set.
type change struct {
	ID, TS      int
	A, B, Cents *int
	T           *string
	Deleted     bool
}

func orNull[T any](random *rand.Rand, values ...T) *T {
	if random.IntN(5) == 0 {
		return nil
	}
	return &values[random.IntN(len(values))]
}

func randomChanges(random *rand.Rand) []change {
	changes := make([]change, random.IntN(50))
	for i := range changes {
		changes[i] = change{
			ID: random.IntN(12), TS: 500 * (i + random.IntN(8)), Deleted: random.IntN(8) == 0,
			A: orNull(random, -2, 0, 1, 2), B: orNull(random, -7, -1, 0, 1, 3, 10), Cents: orNull(random, -250, 0, 10, 100, 1999),
			T: orNull(random, "", "a", "ab", " A ", "null", `<"€\`),
		}
	}
	return changes
}
