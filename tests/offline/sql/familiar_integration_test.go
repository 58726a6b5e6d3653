//go:build integration

package sql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/duckdbtest"
)

// familiarCalls are in the notation of grammar, with DuckDB in place of SQLite. @ stands for FILTER and
// OVER. DuckDB leaves ties open, so its calls say how to break them. Its COUNT_IF of no value is null.
var familiarCalls = []string{
	"MAX_BY(t, b«¦ ORDER BY t DESC»)@", "MIN_BY(t, b«¦ ORDER BY t»)@", "MAX_BY(b, t«¦ ORDER BY b DESC»)@",
	"MIN_BY(d, a«¦ ORDER BY d»)@", "MAX_BY(DISTINCT a, d«¦ ORDER BY a DESC»)@",
	"MIN_BY(id, CAST(b AS DOUBLE) / 3«¦ ORDER BY id»)@", "MAX_BY(b > 0, d«¦ ORDER BY b > 0 DESC»)@",
	"«¦COALESCE(»COUNT_IF(b > 0)@«¦, 0)»", "«¦COALESCE(»COUNT_IF(DISTINCT b > 0)@«¦, 0)»",
	"BOOL_OR(b > 2)@", "BOOL_AND(b > -7)@", "BOOL_AND(DISTINCT t <> '')@",
	"STRING_AGG(t, '-' ORDER BY id, t)@", "STRING_AGG(DISTINCT t, '' ORDER BY t DESC)@",
}

// familiarQueries have CALLS in their SELECT list. Each comes with the OVER of those calls.
var familiarQueries = [][2]string{
	{"SELECT a AS a, CALLS FROM timed GROUP BY a"},
	{"SELECT a AS a, CALLS FROM latest GROUP BY a"},
	{"SELECT CALLS FROM latest"},
	{"SELECT a AS a, CALLS FROM timed GROUP BY a, «TUMBLE(ts, INTERVAL '5' SECOND)¦ts // 5000»"},
	{"SELECT CALLS FROM «HOP(timed, ts, INTERVAL '5' SECOND, INTERVAL '10' SECOND) GROUP BY window_start, window_end" +
		"¦timed, (VALUES (0), (1)) h(hop) GROUP BY ts // 5000 + hop»"},
	{"SELECT id AS id, CALLS FROM latest", " OVER (PARTITION BY a)"},
	{"SELECT id AS id, CALLS FROM timed", " OVER (PARTITION BY a ORDER BY ts)"},
	{"SELECT id AS id, CALLS FROM timed", " OVER (ORDER BY ts RANGE «INTERVAL '2' SECOND¦2000» PRECEDING)"},
}

// selectFamiliar returns the SELECT list of familiarCalls, each with and without FILTER.
func selectFamiliar(over string) string {
	calls := familiarCalls
	if !strings.Contains(over, "ORDER BY") { // OVER in the order of time has no percentiles
		calls = append([]string{"MEDIAN(b)@"}, calls...)
	}

	var items []string
	for i, call := range calls {
		for j, filter := range []string{"", " FILTER (WHERE id < 3)"} {
			items = append(items, fmt.Sprintf("%s AS c%d_%d", strings.Replace(call, "@", filter+over, 1), i, j))
		}
	}
	return strings.Join(items, ", ")
}

// askDuckDB returns the rows of a query over the tables timed and latest.
func askDuckDB(t *testing.T, changes []change, text string) (rows []json.RawMessage) {
	lines, err := json.Marshal(changes)
	must(t, err)
	file := filepath.Join(t.TempDir(), "changes.json")
	must(t, os.WriteFile(file, lines, 0o600))

	for _, row := range duckdbtest.Query(t, fmt.Sprintf(`WITH changes AS (
		SELECT *, Cents / 100 AS d FROM read_json('%s', columns =
		  {ID: 'INT', TS: 'INT', Seq: 'INT', A: 'INT', B: 'INT', T: 'TEXT', Cents: 'INT', Deleted: 'BOOL'})),
		timed AS (FROM changes WHERE NOT Deleted),
		latest AS (FROM timed e WHERE seq = (SELECT MAX(seq) FROM changes WHERE id = e.id))
		SELECT to_json(q) FROM (%s) q`, file, text)) {
		rows = append(rows, json.RawMessage(row))
	}
	return rows
}

func TestFamiliarAggregatesAgreeWithDuckDB(t *testing.T) {
	for i, form := range familiarQueries {
		t.Run(form[0]+form[1], func(t *testing.T) {
			text := strings.Replace(form[0], "CALLS", selectFamiliar(form[1]), 1)
			c := randomCase{script: dialects.ReplaceAllString(text, "$1"), random: rand.New(rand.NewPCG(uint64(i), 0))}
			for len(c.Changes) < 30 {
				c.Changes = randomChanges(c.random)
			}

			want := askDuckDB(t, c.Changes, dialects.ReplaceAllString(text, "$2"))
			sameRows(t, "files", c.onFiles(t), want)
			sameRows(t, "a job", c.asJob(t), want)
		})
	}
}

func TestDateTruncAgreesWithDuckDB(t *testing.T) {
	var items []string
	for unit := range strings.FieldsSeq("millisecond second minute hour day week month quarter year decade") {
		items = append(items, fmt.Sprintf(
			"«toMillis¦epoch_ms»(DATE_TRUNC('%[1]s', «CAST(¦»moment «AS TIMESTAMP(3))¦»)) AS of_%[1]s", unit))
	}
	text := "SELECT " + strings.Join(items, ", ") + " FROM (SELECT «TO_TIMESTAMP_LTZ¦epoch_ms»(" +
		"«toMillis(ts)¦ts::BIGINT» * 87654321 + 1234«, 3¦») AS moment FROM timed)"

	c := randomCase{script: dialects.ReplaceAllString(text, "$1"), random: rand.New(rand.NewPCG(1, 0))}
	for len(c.Changes) < 40 {
		c.Changes = randomChanges(c.random)
	}
	sameRows(t, "a job", c.asJob(t), askDuckDB(t, c.Changes, dialects.ReplaceAllString(text, "$2")))
}
