//go:build integration

package sql

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

// overGenerator writes queries in which «x¦y» is x for Weir and y for SQLite.
type overGenerator struct {
	*rand.Rand
	// time is the column to order by, and ties gives SQLite the order of Weir among equal times.
	time, ties string
	// leadPartition is that of every LEAD. It is empty if the query must keep its event time.
	leadPartition string
}

func (g overGenerator) oneOf(texts ...string) string { return texts[g.IntN(len(texts))] }

func (g overGenerator) partition() string {
	return g.oneOf(" ", "PARTITION BY a", "PARTITION BY t", "PARTITION BY a > 0, t IS NULL")
}

func (g overGenerator) window(partition string, byRows bool, frame string) string {
	if byRows {
		frame = "«¦" + g.ties + "» " + frame
	}
	return fmt.Sprintf(" OVER (%s ORDER BY %s %s)", partition, g.time, frame)
}

func (g overGenerator) framed() string {
	n := g.IntN(7)
	if g.leadPartition != "" && g.IntN(4) == 0 {
		return g.window(g.leadPartition, true, fmt.Sprintf("ROWS BETWEEN %d PRECEDING AND %d FOLLOWING", n, g.IntN(4)))
	}
	if g.IntN(2) == 0 {
		start := g.oneOf("UNBOUNDED PRECEDING", "CURRENT ROW", fmt.Sprint(n, " PRECEDING"), fmt.Sprint(2*n, " PRECEDING"))
		return g.window(g.partition(), true, fmt.Sprintf(g.oneOf("ROWS %s", "ROWS BETWEEN %s AND CURRENT ROW"), start))
	}
	bounded := fmt.Sprintf("RANGE BETWEEN «INTERVAL '%d' SECOND¦%d» PRECEDING AND CURRENT ROW", n, 1000*n)
	return g.window(g.partition(), false, g.oneOf("", "RANGE UNBOUNDED PRECEDING", bounded, bounded))
}

// number returns an integer expression with window functions.
func (g overGenerator) number() string {
	arguments := g.oneOf("(b)", "(b, 2)", "(b + a, 3, -1)", "(b, 1, a)")
	switch n := g.IntN(13); {
	case n == 0:
		return g.oneOf("b", g.number()) + " - " + g.number()
	case n == 1:
		return g.oneOf("RANK()", "DENSE_RANK()") + g.window(g.partition(), false, "")
	case n == 2:
		return "ROW_NUMBER()" + g.window(g.partition(), true, "")
	case n == 3 && g.leadPartition != "":
		return "LEAD" + arguments + g.window(g.leadPartition, true, "")
	case n <= 4:
		return "LAG" + arguments + g.window(g.partition(), true, "")
	case n == 5:
		return g.oneOf("FIRST", "LAST") + "_VALUE(COALESCE(b, 5))" + g.window(g.partition(), true, "ROWS 3 PRECEDING")
	case n == 6:
		return "CAST(AVG(b)" + g.framed() + " AS INT)"
	case n == 7:
		g.leadPartition = "" // these take no FOLLOWING
		return g.oneOf("MAX_BY(b, a)", "MIN_BY(b, t)") + g.framed()
	case n == 8:
		return "«COUNT_IF(b > 0)¦COUNT(CASE WHEN b > 0 THEN 1 END)»" + g.framed()
	case n == 9:
		return "CAST(" + g.oneOf("«BOOL_OR¦MAX»", "«BOOL_AND¦MIN»") + "(b > a)" + g.framed() + " AS INT)"
	}
	// SQLite ignores the FILTER of MIN and MAX in a sliding frame.
	argument := g.oneOf("(b)", "«(b) FILTER (WHERE a < 2)¦(CASE WHEN a < 2 THEN b END)»")
	return g.oneOf("SUM"+argument, "MIN"+argument, "MAX"+argument, "COUNT"+argument, "COUNT(*)") + g.framed()
}

func (g overGenerator) query() string {
	from := g.oneOf("timed", "timed WHERE b <> 1")
	if g.IntN(4) == 0 { // the key of the group orders the rows of one window
		g.time, g.ties = "window_time", ", a"
		from = "(SELECT id % 3 AS a, SUM(b) AS b, MAX(t) AS t, «¦window_end - 1 AS» window_time " +
			"FROM «TUMBLE(timed, ts, INTERVAL '5' SECOND)¦tumbled» GROUP BY id % 3, window_start, window_end«, window_time¦»)"
	}
	shape := g.IntN(4)
	if shape > 0 {
		g.leadPartition = g.partition()
	}
	list := "«" + g.oneOf("LISTAGG", "STRING_AGG") + "¦group_concat»(t || '.')" +
		g.window(g.partition(), true, g.oneOf("ROWS 4", "ROWS UNBOUNDED")+" PRECEDING")
	items := fmt.Sprintf("a, %s AS b, %s AS t, %s AS d",
		g.number(), g.oneOf("t", list, "MAX(t)"+g.framed()), g.oneOf("b", g.number()))
	switch distinct := g.oneOf("", "", "DISTINCT"); shape {
	case 0:
		return fmt.Sprintf("SELECT a, SUM(b) AS b, MIN(t) AS t, SUM(d) AS d FROM (SELECT %s, %s AS at FROM %s) "+
			"GROUP BY a, «TUMBLE(at, INTERVAL '4' SECOND)¦at / 4000»", items, g.time, from)
	case 1:
		return fmt.Sprintf("SELECT %s a, b, t, d FROM (SELECT %s, %s AS q FROM %s «QUALIFY q > 1)¦) WHERE q > 1»",
			distinct, items, g.number(), from)
	default:
		return fmt.Sprintf("SELECT %s %s FROM %s", distinct, items, from)
	}
}

func TestRandomOverAgreesWithSQLite(t *testing.T) {
	dialects := regexp.MustCompile(`«(.*?)¦(.*?)»`)
	agreeWithSQLite(t, 60, func(random *rand.Rand) randomCase {
		text := overGenerator{Rand: random, time: "ts", ties: ", seq"}.query()
		onFiles := dialects.ReplaceAllString(text, "$2")
		asJob := strings.ReplaceAll(onFiles, ", seq", ", id % 3, seq") // by partition and offset
		return randomCase{randomChanges(random), [2]string{onFiles, asJob}, dialects.ReplaceAllString(text, "$1"), random}
	})
}
