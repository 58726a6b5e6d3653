package lower

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/sql/syntax"
)

const unitsInDatabase = `'connector' = 'jdbc', 'url' = 'postgres://database.invalid/shop', 'table-name' = 'units'`

const finiteTables = `CREATE TABLE units (k STRING, n BIGINT) WITH (` + unitsInDatabase + `);
CREATE TABLE accepted (k STRING, n BIGINT) WITH (` + unitsInDatabase + `, 'weir.read_once' = 'true');
CREATE TABLE keyed (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT) WITH (` + unitsInDatabase + `);
CREATE TABLE lines (k STRING, n BIGINT) WITH ('connector' = 'filesystem', 'path' = 'lines', 'format' = 'json');
CREATE TABLE ending (k STRING, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'ending', 'format' = 'json',
  'scan.bounded.mode' = 'latest-offset');
CREATE TABLE ` + "`order`" + ` (k STRING) WITH (` + unitsInDatabase + `);
CREATE TABLE result (k STRING PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'upsert-kafka', 'topic' = 'result',
  'key.format' = 'json', 'value.format' = 'json');
`

func warningsOfQuery(t *testing.T, ttl, query string) string {
	t.Helper()
	var report syntax.Report
	script := fmt.Sprintf("%s%sSET 'table.exec.state.ttl' = '%s'; INSERT INTO result SELECT %s",
		tables, finiteTables, ttl, query)
	if Job(syntax.Source(script), nil, &report) == nil {
		t.Fatalf("%s: %v", query, report.Errors)
	}
	return fmt.Sprint(report.Warnings)
}

func TestAJoinWithATableThatIsReadOnceGetsAWarning(t *testing.T) {
	const once = "once, at its first start"
	const grouped = "(SELECT k, COUNT(*) FROM accepted GROUP BY k) u ON e.k = u.k"
	for _, c := range []struct {
		ttl, query string
		once       bool
	}{
		{"0", "e.k FROM events e JOIN units u ON e.k = u.k", true},
		{"0", "e.k FROM units u JOIN events e ON e.k = u.k", true},
		{"0", "e.k FROM events e JOIN keyed u ON e.k = u.k", true},
		{"0", "e.k FROM events e JOIN (SELECT k FROM units WHERE n > 0) u ON e.k = u.k", true},
		{"0", "k FROM events WHERE k IN (SELECT k FROM units)", true},
		{"1 d", "e.k FROM events e JOIN units u ON e.k = u.k", true},
		{"1 d", "e.k FROM events e JOIN accepted u ON e.k = u.k", false},
		{"1 d", "e.k FROM events e JOIN lines u ON e.k = u.k", false},
		{"1 d", "k FROM events WHERE k IN (SELECT k FROM accepted u)", false},
		{"1 d", "e.k FROM events e JOIN " + grouped, false},
		{"1 d", "(SELECT MAX(u.k) FROM accepted u WHERE u.k = e.k) FROM events e", false},

		// This follows the advice.
		{"1 d", "e.k FROM events e JOIN units FOR SYSTEM_TIME AS OF PROCTIME() u ON e.k = u.k", false},

		// Both sides end, or both go on.
		{"1 d", "e.k FROM lines e JOIN units u ON e.k = u.k", false},
		{"1 d", "e.k FROM ending e JOIN units u ON e.k = u.k", false},
		{"1 d", "e.k FROM events e JOIN (SELECT k FROM units UNION ALL SELECT k FROM events) u USING (k)", false},
	} {
		got := warningsOfQuery(t, c.ttl, c.query)
		if strings.Contains(got, once) != c.once {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestTheAdviceForATableThatIsReadOnceWorks(t *testing.T) {
	const lookup = "JOIN `order` FOR SYSTEM_TIME AS OF PROCTIME()"
	if got := warningsOfQuery(t, "1 d", "e.k FROM events e JOIN `order` u ON e.k = u.k"); !strings.Contains(got, lookup) {
		t.Errorf("got %s, want %s", got, lookup)
	}
	got := warningsOfQuery(t, "1 d", "e.k FROM events e "+lookup+" u ON e.k = u.k")
	if strings.Contains(got, "the job reads") {
		t.Errorf("got %s", got)
	}
}
