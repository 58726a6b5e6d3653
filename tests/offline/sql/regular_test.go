package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

func TestJoinsAndSubqueries(t *testing.T) { transcript(t, "testdata/subqueries") }

// These scripts are for continueEvents.
const (
	regular = eventTables + `CREATE VIEW old AS SELECT b.n AS id, a.n FROM events a JOIN events b
  ON a.k = b.k AND a.g = b.g AND a.n < b.n AND a.m <= b.m WHERE TRUE;
INSERT INTO result SELECT id, n FROM old;`
	correlated = eventTables +
		`CREATE VIEW old AS SELECT n AS id, (SELECT MIN(n) FROM events b WHERE a.k = b.k AND a.g = b.g) AS n
  FROM events a;
INSERT INTO result SELECT id, n FROM old;`
)

func TestRegularJoinsAndSubqueriesKeepTheirState(t *testing.T) {
	const equalities, reordered = "a.k = b.k AND a.g = b.g", "b.g = a.g AND a.k = b.k"
	const renamed = "new AS SELECT /*+ PREVIOUSLY('old') */"
	for name, edit := range map[string][]string{
		"order of ON":         {regular, equalities, reordered, "a.n < b.n AND a.m <= b.m", "a.m <= b.m AND a.n < b.n"},
		"WHERE of a join":     {regular, "TRUE", "a.n + 1 = b.n"},
		"TTL":                 {strings.Replace(regular, "'0'", "'1 h'", 1), "'1 h'", "'1 d'"},
		"renamed join":        {regular, "old AS SELECT", renamed, "FROM old", "FROM new"},
		"order of conditions": {correlated, equalities, reordered},
		"WHERE of a subquery": {correlated, equalities, equalities + " AND b.m > 0"},
		"renamed view":        {correlated, "old AS SELECT", renamed, "FROM old", "FROM new"},
		"earlier subquery": {
			correlated, "CREATE VIEW", "CREATE VIEW v AS SELECT (SELECT MAX(m) FROM events) FROM events; CREATE VIEW",
		},
	} {
		t.Run(name, func(t *testing.T) {
			must(t, continueEvents(t, edit[0], load(t, "job.sql", strings.NewReplacer(edit[1:]...).Replace(edit[0]))))
		})
	}
	for _, script := range []string{regular, correlated} {
		must(t, continueEvents(t, script, load(t, "job.yaml", ask(t, script+"EXPLAIN", nil, query.Options{Warn: quiet}))))
	}
}

func TestAnOuterJoinWritesByThePrimaryKeyAndExpires(t *testing.T) {
	const loaded = 3 * 3_600_000
	t.Run("arrival", func(t *testing.T) { checkOuterJoin(t, "arrival", 0, "null") })
	t.Run("arrival of a load", func(t *testing.T) { checkOuterJoin(t, "arrival", loaded, "4") })
	t.Run("time", func(t *testing.T) { checkOuterJoin(t, "time", loaded, "null") })
}

// checkOuterJoin sends no Kafka timestamp before loaded. match is the result of the row whose partner
// is two hours later by event time.
func checkOuterJoin(t *testing.T, order string, loaded int64, match string) {
	job, err := offline.Start(load(t, "job.sql", eventTables+"SET 'weir.order' = '"+order+`'; INSERT INTO result
SELECT /*+ STATE_TTL('a' = '1 min', 'b' = '1 min') */ a.n, b.n
FROM (SELECT * FROM events WHERE k = 'a') a LEFT JOIN (SELECT * FROM events WHERE k = 'b') b USING (g)`))
	must(t, err)
	const hour = 3_600_000
	for n, e := range []struct {
		k     string
		g, ts int
	}{{"a", 1, 1}, {"a", 2, 2}, {"b", 1, 3}, {"b", 3, hour}, {"b", 2, 2 * hour}, {"b", 3, 3 * hour}} {
		value := fmt.Appendf(nil, `{"k":%q,"g":%d,"n":%d,"ts":%d}`, e.k, e.g, n, e.ts)
		_, err := job.Append("events", record.Record{Value: value, Timestamp: max(loaded, int64(e.ts))})
		must(t, err)
		must(t, job.Commit(t.Context()))
	}
	got := map[string]string{}
	for _, r := range job.Output("result") {
		got[string(r.Key)] = string(r.Value)
		if r.Value == nil && order == "time" {
			t.Errorf("%s is deleted when its row gets a match", r.Key)
		}
	}
	want := map[string]string{`{"id":0}`: `{"id":0,"n":2}`, `{"id":1}`: `{"id":1,"n":` + match + "}"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestUnnestOfAJoinWritesByThePrimaryKey(t *testing.T) {
	job, err := offline.Start(
		load(t, "job.sql", eventTables+`CREATE VIEW sums AS SELECT g, SUM(n) AS n FROM events GROUP BY g;
CREATE TABLE parts (g BIGINT, place INT, part BIGINT, PRIMARY KEY (g, place) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'parts', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO parts SELECT g, place, part FROM (SELECT * FROM sums WHERE n IN (SELECT n FROM events)) s
  CROSS JOIN UNNEST(ARRAY[n]) WITH ORDINALITY AS u (part, place)`))
	must(t, err)
	_, err = job.Append("events", record.Record{Value: []byte(`{"g":7,"n":2,"ts":1}`)})
	must(t, err)
	must(t, job.Commit(t.Context()))
	if got := job.Output("parts"); len(got) != 1 || string(got[0].Key) != `{"g":7,"place":1}` {
		t.Errorf("got %v, want one row with g and place as its key", got)
	}
}

func TestAJobRefusesAScalarSubqueryWithATransientSecondRow(t *testing.T) {
	const sums = "(SELECT k, g, SUM(n) AS s FROM events GROUP BY k, g)"
	for subquery, refused := range map[string]bool{
		"id FROM result r WHERE r.n = e.n":                     true,
		"g FROM events GROUP BY g HAVING SUM(n) = 1":           true,
		"g FROM events WHERE n = (SELECT MAX(n) FROM events)":  true,
		"MAX(id) FROM result r WHERE r.n = e.n":                false,
		"id FROM result r WHERE r.n = e.n ORDER BY id LIMIT 1": false,
		"n FROM result WHERE id = e.n":                         false,
		"g FROM events x WHERE x.n = e.n":                      false,
		"n FROM result WHERE id = 1":                           false,
		"n FROM (SELECT n FROM result WHERE 1 = id AND n > 0)": false,
		"SUM(n) FROM events WHERE k = 'a' GROUP BY k":          false,
		"n FROM result ORDER BY n LIMIT 1 OFFSET 1":            false,
		"s FROM " + sums + " WHERE k = 'a' AND g = e.g":        false,
		"s FROM " + sums + " WHERE k = 'a'":                    true,
		"SUM(n) FROM events WHERE k = 'a' GROUP BY k, g":       true,
		"SUM(n) FROM events WHERE k = 'a' GROUP BY ROLLUP(k)":  true,
		"n FROM result WHERE id = 1 OR id = 2":                 true,
		"n FROM result WHERE id = n":                           true,
		"id FROM result WHERE n = 1":                           true,
		"DISTINCT g FROM events":                               false,
	} {
		got := ask(t, eventTables+"EXPLAIN SELECT (SELECT "+subquery+") FROM events e", nil, query.Options{Warn: quiet})
		if strings.Contains(got, "before the old one leaves") != refused || strings.Contains(got, "sinks:") == refused {
			t.Errorf("%s:\n%.300s", subquery, got)
		}
	}
}
