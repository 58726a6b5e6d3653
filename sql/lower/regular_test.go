package lower

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/sql/syntax"
)

func TestASideThatGrowsWithAStreamGetsAWarningWithoutATTL(t *testing.T) {
	const table, stream = "SELECT k FROM counts", "SELECT k FROM events"
	const over = "SELECT /*+ STATE_TTL('table' = '1 d') */ LAG(page) OVER (ORDER BY ts) k FROM clicks"
	const match = "SELECT k FROM clicks MATCH_RECOGNIZE (ORDER BY ts MEASURES A.page AS k " +
		"PATTERN (A B) WITHIN INTERVAL '1' HOUR DEFINE A AS page = 'a')"
	for side, grows := range map[string]bool{
		table + " UNION ALL " + stream: true, table + " UNION " + stream: true, table + " UNION " + table: false,
		stream + " EXCEPT ALL " + table: true, table + " EXCEPT " + stream: false,
		stream + " INTERSECT ALL " + stream: true, stream + " INTERSECT " + table: false,
		over: true, match: true, table + " UNION ALL " + over: true, table + " UNION ALL " + match: true,
	} {
		var report syntax.Report
		script := tables + "INSERT INTO counts SELECT * FROM counts WHERE k IN (SELECT k FROM (" + side + ") x)"
		Job(syntax.Source(script), nil, &report)

		got := fmt.Sprint(report.Warnings)
		if strings.Contains(got, "the join keeps every row of x forever") != grows {
			t.Errorf("%s: grows is %t, got %.300s", side, grows, got)
		}
	}
}

func TestAJobKeepsTheOrderOfCommaJoinsAndWarns(t *testing.T) {
	got := lowered(t, `SET 'table.exec.state.ttl' = '0';
INSERT INTO events SELECT page, id FROM orders, clicks, events WHERE id = n AND k = page`)
	_, afterClicks, _ := strings.Cut(got, "events-join-clicks:")
	if !strings.Contains(got, "put events before it") || !strings.Contains(afterClicks, "events-join-events:") {
		t.Error(got)
	}
}
