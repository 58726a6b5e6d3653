package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const routedLogs = `SET 'pipeline.name' = 'route'; SET 'table.exec.state.ttl' = '0';
	CREATE TABLE logs (app STRING, n INT) WITH ('connector' = 'kafka', 'topic' = 'logs', 'format' = 'json');`

func startRouted(t *testing.T, script string) *offline.Job {
	o := load(t, "job.sql", routedLogs+script)
	o.Partitions = topology.Partitions{"logs": 1, "to-a": 1, "to-b": 1}
	job, err := offline.Start(o)
	must(t, err)
	return job
}

func TestTheColumnTopicRoutesRecords(t *testing.T) {
	for _, topics := range []string{"'topic' = 'to-a;to-b'", "'topic-pattern' = 'to-.*'"} {
		job := startRouted(t, `CREATE TABLE routed (dest STRING METADATA FROM 'topic', n INT,
			  at TIMESTAMP_LTZ(3) METADATA FROM 'timestamp') WITH ('connector' = 'kafka', 'format' = 'json', `+topics+`);
			INSERT INTO routed SELECT 'to-' || app, n, TO_TIMESTAMP_LTZ(n, 3) FROM logs`)
		appendAndCommit(t, job, "logs", []record.Record{
			{Value: []byte(`{"app":"a","n":1}`)}, {Value: []byte(`{"app":"b","n":2}`)},
		})

		for i, topic := range []string{"to-a", "to-b"} {
			got := job.Output(topic)
			if len(got) != 1 || string(got[0].Value) != fmt.Sprintf(`{"n":%d}`, i+1) || got[0].Timestamp != int64(i+1) {
				t.Errorf("with %s, %s has %v", topics, topic, got)
			}
		}

		_, err := job.Append("logs", record.Record{Value: []byte(`{"n":3}`)})
		must(t, err)
		if job.Commit(t.Context()) == nil {
			t.Errorf("with %s, a row without a topic is no error", topics)
		}
	}
}

func TestAChangingRowLeavesItsFormerTopic(t *testing.T) {
	for _, query := range []string{
		"SELECT IF(SUM(n) < 5, 'to-a', 'to-b'), app, SUM(n) FROM logs GROUP BY app",
		"SELECT IF(s < 5, 'to-a', 'to-b'), LOWER(app), s FROM (SELECT app, SUM(n) AS s FROM logs GROUP BY app) WHERE s > 0" +
			" ON CONFLICT DO DEDUPLICATE",
	} {
		job := startRouted(t, `CREATE TABLE routed (topic STRING METADATA, app STRING PRIMARY KEY NOT ENFORCED, n INT) `+
			upserts+`'to-a;to-b'); INSERT INTO routed `+query)
		for _, value := range []string{`{"app":"x","n":3}`, `{"app":"y","n":1}`, `{"app":"x","n":3}`} {
			appendAndCommit(t, job, "logs", []record.Record{{Value: []byte(value)}})
		}

		wantCompacted(t, job, "to-a", map[string]string{`{"app":"y"}`: `{"app":"y","n":1}`})
		wantCompacted(t, job, "to-b", map[string]string{`{"app":"x"}`: `{"app":"x","n":6}`})
	}
}

func TestRowsOfDifferentTopicsNeedDifferentKeys(t *testing.T) {
	_, err := config.Parse("job.sql", []byte(routedLogs+
		"CREATE TABLE routed (topic STRING METADATA, n INT PRIMARY KEY NOT ENFORCED, c BIGINT) "+upserts+"'to-a;to-b');"+
		"INSERT INTO routed SELECT 'to-' || app, n, COUNT(*) FROM logs GROUP BY app, n"), nil)
	if !strings.Contains(fmt.Sprint(err), "across all its topics") {
		t.Errorf("got %v", err)
	}
}

func TestMistakesWithSeveralTopicsNameTheirFix(t *testing.T) {
	const insert = "INSERT INTO routed SELECT app, n FROM logs"
	for _, c := range [][4]string{
		{"topic STRING METADATA", "'topic' = 'a'", insert, "'topic' = 'a;b', or set 'topic-pattern'"},
		{"app STRING", "'topic-pattern' = 'to-.*'", insert, "add the column topic STRING METADATA"},
		{"topic STRING METADATA", "'topic' = 'a;b', 'weir.topic_from' = 'n'", insert, "twice"},
		{"topic STRING METADATA", "'topic' = 'a;b'", "INSERT INTO routed (n) SELECT n FROM logs", "needs a topic"},
		{"app STRING", "'topic' = 'a;b'", "INSERT INTO logs SELECT * FROM routed", "write 'topic-pattern'"},
	} {
		script := fmt.Sprintf("CREATE TABLE routed (%s, n INT) WITH ('connector' = 'kafka', 'format' = 'json', %s); %s",
			c[0], c[1], c[2])
		_, err := config.Parse("job.sql", []byte(routedLogs+script), nil)
		if !strings.Contains(fmt.Sprint(err), c[3]) {
			t.Errorf("%s gives %v", script, err)
		}
	}
}
