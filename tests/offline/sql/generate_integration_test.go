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
		"«MAP[1, a, -3, b][¦CASE» #i «]¦WHEN 1 THEN a WHEN -3 THEN b END»",
	},
	"s": {
		"#T", "#T", "#s || #s", "UPPER(#s)", "TRIM(#s)", "SUBSTR(#s, 1 + ABS(#N), 2)", "REPLACE(#s, 'a', #T)",
		"IFNULL(#s, #s)",
		"CAST(#i AS «STRING¦TEXT»)", "NULLIF(#s, #s)", "«IF¦IIF»(#b, #s, #s)", "«LEAST¦MIN»(#s, #s)",
		"«CAST(¦REPLACE(REPLACE(»#A «AS STRING)¦, ',', ', '), 'null', 'NULL')»",
	},
	"d": {"#M", "(#d + #d)", "(#d - #d)", "(#d * (#N % 3))", "ABS(#d)", "COALESCE(#d, #d)"},
	"b": {
		"#N #o #N", "#i #o #i", "#s #o #s", "#d #o #d", "#b AND #b", "#b OR #b", "(#b OR #b)", "NOT #b", "#i IS #n NULL",
		"(#b) IS #n TRUE", "(#b) IS #n FALSE", "#i #n IN (#i, #N, 1)", "#i #n BETWEEN #i AND #i", "#s #n LIKE '%a_'",
		"#s #n LIKE #T || '%'", "#i «IS DISTINCT FROM¦IS NOT» #i",
		"#A #q #A", "#A #n IN (#A, #A)", "(#i, #s) = (#i, #T)", "(#N, #T) #n IN («¦VALUES» (#N, #T), (1, 'a'))",
	},
	"q": {"=", "<>", "«IS NOT DISTINCT FROM¦IS»"},
	// A is an array, which SQLite holds as JSON.
	"A": {"«ARRAY[¦json_array(»#N«]¦)»", "«ARRAY[¦json_array(»a, #N«]¦)»", "NULLIF(#A, «ARRAY[1]¦'[1]'»)"},
	"f": {"", "", "FILTER (WHERE #b)"},
	"I": {
		"COUNT(*)", "COUNT(*) #f", "COUNT(#s) #f", "COUNT(DISTINCT #i) #f", "COUNT(DISTINCT #d)",
		"COUNT(DISTINCT #s)", "SUM(#i) #f",
		"MIN(#i) #f", "MAX(#i)", "«¦CAST(»AVG(#i) #f«¦ AS INT)»", "#I - #I", "CAST(MIN(#b) AS INT)",
		"COUNT(DISTINCT #A)",
		"«COUNT_IF(¦COUNT(CASE WHEN» #b«¦ THEN 1 END») #f", "CAST(«BOOL_OR¦MAX»(#b) #f AS INT)",
		"CAST(«BOOL_AND¦MIN»(#b) #f AS INT)", "MAX_BY(#i, #d) #f", "MIN_BY(#i, #s) #f", "CAST(2 * MEDIAN(#N) #f AS INT)",
	},
	"S": {"MIN(#s) #f", "MAX(#s) #f", "MAX_BY(#s, #i) #f"},
	"D": {"SUM(#d) #f", "MIN(#d)", "MAX(#d) #f", "MIN_BY(#d, #i)"},
	"w": {"", "WHERE #b"},
	"h": {"TRUE", "TRUE", "#I #o #I", "#I #o 2"},
	"L": {"#i AS a, #i AS b, #s AS t, #d AS d"},
	"Q": {
		"SELECT #L FROM #R #w",
		"SELECT DISTINCT #L FROM #R #w",
		"SELECT #I AS a, #I AS b, #S AS t, #D AS d FROM #R #w GROUP BY #A, «ROW¦json_array»(t, d)",
		"SELECT a, #F AS b, t, d FROM #R #w",
		"SELECT a, #I AS b, t, #D AS d FROM #R #w GROUP BY t, a HAVING #h",
		"SELECT b + #i AS a, #I AS b, #S AS t, #D AS d FROM #R #w GROUP BY 1 HAVING #h",
		"SELECT DISTINCT #I AS a, b % 2 AS b, #S AS t, d FROM #R #w GROUP BY b, d",
		"SELECT #I AS a, #I AS b, #S AS t, #D AS d FROM #R #w HAVING #h " + global,
		"SELECT a, b + rn AS b, t, d FROM (SELECT a, b, t, d, ROW_NUMBER() OVER (#P ORDER BY #O) AS rn FROM #R #w) WHERE #K",
		"SELECT * FROM (SELECT a, b, t, d FROM #R #w ORDER BY #O LIMIT #k)",
		"«¦SELECT a, b, t, d FROM (»SELECT a, b, t, d«¦, ROW_NUMBER() OVER (PARTITION BY t ORDER BY d DESC, " +
			"a, b) AS rn» FROM #R " +
			"«QUALIFY ROW_NUMBER() OVER (PARTITION BY t ORDER BY d DESC, a, b)¦) WHERE rn» <= #k",
		"SELECT a, b, t, d FROM #J #w", "SELECT a, b, t, d FROM #X",
		"WITH «c¦c@» AS (#Q) SELECT #L FROM «c¦c@» #w",
	},
	"k": {"1", "2", "4"},
	"K": {"rn <= #k", "rn = #k", "3 > rn AND (#b)", "rn BETWEEN 2 AND 3"},
	"P": {"", "PARTITION BY t", "PARTITION BY b % 2, d", "PARTITION BY #A"},
	// F is a call with OVER that becomes a join, and G is its window.
	"F": {
		"SUM(#i) OVER (#G)", "COUNT(*) #f OVER (#G)", "MAX(b) OVER (#G) - MIN(a) OVER (#G)",
		"«COUNT_IF(¦COUNT(CASE WHEN» #b«¦ THEN 1 END») OVER (#G)", "MAX_BY(b, t) OVER (#G)",
		"RANK() OVER (#P ORDER BY t #v, a #v)", "DENSE_RANK() OVER (#P ORDER BY d #v)",
	},
	"G": {
		"#P", "#P", "#P ORDER BY a #v", "#P ORDER BY t #v, d #v RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING",
		"#P ORDER BY b #v RANGE BETWEEN #k PRECEDING AND #k FOLLOWING",
	},
	"v": {"", "DESC", "NULLS LAST", "DESC NULLS FIRST"},
	"O": {
		"a #v, b #v, t #v, d #v", "d #v, t #v, a, b", "a + (#i) #v, t #v, a, b, d",
		"«ARRAY[a, b]¦a, b», «(t, d)¦t DESC, d» DESC",
	},
	"l": {"", "LEFT"},
	"j": {"", "LEFT", "RIGHT", "FULL"},
	"C": {"x.a, y.b, x.t, y.d", "y.a, x.b, y.t, x.d", "x.a, y.a AS b, x.t || y.t AS t, x.d + y.d AS d"},
	"e": {
		"x.a = y.a", "y.t = x.t AND x.a = y.b", "x.d = y.d", "x.b = y.d«¦ / 100.0»", "x.a + 1 = y.b % 3",
		"«ARRAY[x.a] = ARRAY[y.b]¦x.a IS y.b»", "(x.a, x.t) = (y.a, y.t)",
	},
	"u": {"«INTERVAL '1' SECOND¦1000»", "«INTERVAL '3' SECOND¦3000»"},
	"z": {
		"y.ts BETWEEN x.ts - #u AND x.ts + #u", "x.ts < y.ts AND y.ts - #u < x.ts",
		"x.ts >= y.ts AND x.ts <= y.ts + #u", "x.ts = y.ts",
	},
	// U is a table with the key a.
	"U": {
		"(SELECT id AS a, b, t, d FROM latest #w)", "(SELECT a, #I AS b, #S AS t, #D AS d FROM #R GROUP BY a)",
		"(SELECT * FROM (SELECT a, b, t, d, ROW_NUMBER() OVER (PARTITION BY a ORDER BY #O) AS rn FROM #R) WHERE rn = 1)",
	},
	// V has the rows of windows, and W may have their results.
	"V": {
		"«TUMBLE(timed, ts, INTERVAL '5' SECOND)¦tumbled»",
		"«HOP(timed, ts, INTERVAL '5' SECOND, INTERVAL '7' SECOND)¦hopped»",
	},
	"W": {
		"#V", "(SELECT window_start, window_end, a, #I AS b, t, #D AS d FROM #V GROUP BY window_start, window_end, a, t)",
	},
	"J": {
		"(SELECT #C FROM timed x #j JOIN (SELECT * FROM timed #w) y ON #e AND #z)",
		"(SELECT #C FROM timed x, timed y WHERE #z AND x.b #o y.a AND #e)",
		"(SELECT #C FROM (SELECT x.a, y.b, y.t, x.d, y.ts FROM timed x #j JOIN timed y ON #e AND #z) x JOIN " +
			"timed y ON #e AND #z)",
		"(SELECT #C FROM #W x #j JOIN #W y ON #e AND x.window_end = y.window_end)",
		"(SELECT a, x.b, y.t, y.d FROM #W x #j JOIN #W y USING (window_start, a))",
		"(SELECT #C FROM #U x #l JOIN #U y ON x.b = y.a)",
		"(SELECT #C FROM #U x #l JOIN (SELECT «ARRAY[a]¦a» AS k, #I AS a, #I AS b, #S AS t, #D AS d FROM #B GROUP BY 1) y " +
			"ON «ARRAY[CAST(x.a % 3 AS INT)] =¦x.a % 3 IS» y.k)",
		"(SELECT #C FROM #U x RIGHT JOIN latest y USING (a) #l JOIN latest z ON z.id = x.b)",
		"(SELECT #C FROM latest x, #U y, latest z WHERE x.id = y.b AND z.id = x.a AND z.b #o y.a)",
		"(SELECT #C FROM events x #l JOIN «loaded FOR SYSTEM_TIME AS OF PROCTIME()¦latest» y ON x.b = y.id)",
		"(SELECT #C FROM timed x #l JOIN «versions FOR SYSTEM_TIME AS OF x.ts¦events» y ON x.b = y.id" +
			"«¦ AND y.seq = (SELECT MAX(seq) FROM events WHERE id = y.id AND seq <= x.ts)»)",
		"(SELECT #C FROM timed x #l JOIN «(SELECT * FROM timed QUALIFY ROW_NUMBER() OVER (PARTITION BY id " +
			"ORDER BY ts DESC) = 1) " +
			"FOR SYSTEM_TIME AS OF x.ts¦events» y ON x.b = y.id" +
			"«¦ AND y.seq = (SELECT seq FROM events WHERE id = y.id AND ts <= x.ts ORDER BY ts DESC, seq DESC)»)",
		"(SELECT x.a, COUNT(*) AS b, MIN(y.t) AS t, SUM(y.d) AS d FROM timed x JOIN timed y ON #e AND #z " +
			"GROUP BY x.a, «TUMBLE(GREATEST(x.ts, y.ts), INTERVAL '5' SECOND)¦MAX(x.ts, y.ts) / 5000»)",
	},
	"y": {"ts«¦, seq»", "ts DESC«¦, seq DESC»", "«PROCTIME()¦/* ts, */ seq»", "«PROCTIME()¦/* ts DESC, */ seq» DESC"},
	"Y": {"a, b, t, d, ROW_NUMBER() OVER (PARTITION BY id, a > 0 ORDER BY #y) AS rn FROM timed #w"},
	"X": {
		"(SELECT * FROM (SELECT #Y) WHERE rn = 1)",
		"(SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, " +
			"window_end ORDER BY #O) AS rn FROM #W) WHERE #K)",
		"(SELECT a, #I AS b, #S AS t, #D AS d FROM «SESSION(TABLE timed PARTITION BY a, DESCRIPTOR(ts), " +
			"INTERVAL '2' SECOND)¦sessions» " +
			"GROUP BY a, «window_start, window_end¦session»)",
		"(SELECT a, «e.n¦e.value ->> 'n'» AS b, t, d FROM events #l JOIN «UNNEST¦json_each»(items) e ON TRUE)",
		"(SELECT «items[2].n¦items ->> '$[1].n'» AS a, «CARDINALITY¦json_array_length»(items) AS b, t, d FROM latest)",
	},
	"B": {"events", "timed", "latest"},
	"R": {
		"#B", "#J", "#J", "#X", "(#Q)", "(#Q)", "(#Q) x", "(SELECT #L FROM events #w UNION ALL SELECT #L FROM events #w)",
		"(SELECT «SECOND(window_end)¦(ts / 5000 + 1) * 5» AS a, #I AS b, t, #D AS d FROM «TUMBLE(timed, ts, " +
			"INTERVAL '5' SECOND)¦timed» " +
			"#w GROUP BY t, «window_start, window_end¦1» HAVING #h)",
		"(SELECT «SECOND(window_end)¦(ts / 5000 + hop) * 5» AS a, #I AS b, #S AS t, #D AS d FROM " +
			"«HOP(timed, ts, INTERVAL '5' SECOND, INTERVAL '10' SECOND)¦timed, (SELECT 1 hop UNION SELECT 2)» " +
			"#w GROUP BY «window_start, window_end¦1»)",
	},
}

// inTimeOrder changes a query for SQLite as 'weir.order' = 'time' changes an order by PROCTIME().
var inTimeOrder = strings.NewReplacer("/* ts, */", "ts,", "/* ts DESC, */", "ts DESC,")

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
		case (s == "#Q" || s == "#U") && queries > 0:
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
	from := "(#Q)"
	if random.IntN(20) == 0 { // only a SELECT list can follow a TTL
		from = "(SELECT /*+ STATE_TTL('timed' = '1 d') */ #Y) WHERE rn = 1"
	}
	both := expand(random, "SELECT a, b, t, «CAST(d * 100 AS BIGINT)¦d» AS d FROM "+from,
		1+random.IntN(3), 1+random.IntN(3))
	return dialects.ReplaceAllString(both, "$1"), dialects.ReplaceAllString(both, "$2")
}

// change is a record. It is a tombstone if Deleted is set.
type change struct {
	ID, TS, Seq int
	Items       *string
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
			A: orNull(random, -2, 0, 1, 2), B: orNull(random, -7, -1, 0, 1, 3, 10),
			Cents: orNull(random, -250, 0, 10, 100, 1999),
			Seq:   500 * i, Items: orNull(random, `[]`, `[{"n":1}]`, `[{"n":2},{"n":-2},{},null]`),
			T: orNull(random, "", "a", "ab", " A ", "null", `<"€\`),
		}
	}
	return changes
}
