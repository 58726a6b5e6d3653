package sql

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const eventTables = `SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE events (k STRING, g INT, n INT, m INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');
CREATE TABLE result (id BIGINT PRIMARY KEY, n INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'result', 'key.format' = 'json', 'value.format' = 'json');
`

// Each script ends with the row (2, 1) only if it still has the first event when the second comes.
const (
	joined = eventTables + `CREATE VIEW old AS SELECT b.n AS id, a.n FROM events a JOIN events b
  ON a.k = b.k AND a.g = b.g AND b.ts > a.ts AND b.ts < a.ts + INTERVAL '1' HOUR WHERE TRUE;
INSERT INTO result SELECT id, n FROM old;`
	ranked = eventTables +
		`CREATE VIEW old AS SELECT k, n, ROW_NUMBER() OVER (ORDER BY n DESC) AS id FROM events WHERE TRUE;
INSERT INTO result SELECT id, n FROM old WHERE id <= 3;`
)

func continueEvents(t *testing.T, script string, changed offline.Options) error {
	job, err := offline.Start(load(t, "job.sql", script))
	must(t, err)
	event := func(n int) {
		_, err := job.Append("events", record.Record{
			Value: fmt.Appendf(nil, `{"k":"a","g":0,"n":%d,"m":1,"ts":%[1]d}`, n), Timestamp: 1,
		})
		must(t, err)
		must(t, job.Commit(t.Context()))
	}
	event(1)
	if err := job.Restart(changed); err != nil {
		return err
	}
	event(2)
	if written := job.Output("result"); len(written) == 0 || string(written[len(written)-1].Value) != `{"id":2,"n":1}` {
		t.Errorf("the last of %d results is not the row (2, 1)", len(written))
	}
	return nil
}

func TestJoinsAndRanksKeepTheirState(t *testing.T) {
	for name, edit := range map[string][]string{
		"order of ON":     {joined, "a.k = b.k AND a.g = b.g", "b.g = a.g AND a.k = b.k"},
		"left alias":      {joined, "a.", "x.", "events a", "events x"},
		"bound":           {joined, "'1' HOUR", "'2' HOUR"},
		"WHERE of a join": {joined, "TRUE", "a.n + 1 = b.n"},
		"renamed join":    {joined, "old AS SELECT", "new AS SELECT /*+ PREVIOUSLY('old') */", "FROM old", "FROM new"},
		"order of items":  {ranked, "k, n, ROW", "n, k, ROW"},
		"an unread item":  {ranked, "k, n, ROW", "k, m, n, ROW"},
		"WHERE of a rank": {ranked, "TRUE", "m > 0"},
		"renamed rank":    {ranked, "old AS SELECT", "new AS SELECT /*+ PREVIOUSLY('old') */", "FROM old", "FROM new"},
	} {
		t.Run(name, func(t *testing.T) {
			must(t, continueEvents(t, edit[0], load(t, "job.sql", strings.NewReplacer(edit[1:]...).Replace(edit[0]))))
		})
	}
	for _, script := range []string{joined, ranked} {
		must(t, continueEvents(t, script, load(t, "job.yaml", ask(t, script+"EXPLAIN", nil, query.Options{Warn: quiet}))))
	}
}

func TestEditsThatStoredRowsCannotFollowAreRefused(t *testing.T) {
	for _, edit := range [][3]string{
		{joined, "a.g = b.g", "a.g = b.n"}, {ranked, "<= 3", "<= 2"}, {ranked, "DESC", "ASC"},
	} {
		if continueEvents(t, edit[0], load(t, "job.sql", strings.Replace(edit[0], edit[1], edit[2], 1))) == nil {
			t.Errorf("the job continues with %s in place of %s", edit[2], edit[1])
		}
	}
}

func TestANewColumnOfAJoinNeedsAcceptNulls(t *testing.T) {
	changed := load(t, "job.sql", strings.Replace(joined, "TRUE", "b.m > 0", 1))
	if continueEvents(t, joined, changed) == nil {
		t.Error("the job starts, although the stored records lack the column")
	}
	changed.AcceptNulls = true
	must(t, continueEvents(t, joined, changed))
}

func TestCheckpointsRecordTheRules(t *testing.T) {
	stored := load(t, "job.sql", joined).Graph.Blueprint().Text()
	_, err := topology.ParseBlueprint([]byte(stored))
	must(t, err)
	later := strings.Replace(stored, `"sql_rules":1`, `"sql_rules":2`, 1)
	if _, err := topology.ParseBlueprint([]byte(later)); !errors.Is(err, topology.ErrVersion) {
		t.Errorf("state from later rules: %v", err)
	}
}
