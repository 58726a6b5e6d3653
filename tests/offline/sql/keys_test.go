package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const keyedTables = `SET 'pipeline.name' = 'shop';
CREATE TABLE visits (id STRING, tier STRING) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json',
  'key.format' = 'raw', 'key.fields' = 'id', 'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE users (id STRING PRIMARY KEY NOT ENFORCED, tier STRING) WITH ('connector' = 'upsert-kafka', 'topic' = 'in',
  'value.format' = 'json', 'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE tiers (k STRING, j STRING, n BIGINT, PRIMARY KEY (k, j) NOT ENFORCED) WITH ('connector' = 'upsert-kafka',
  'topic' = 'out', 'value.format' = 'json', 'key.format' = 'json', 'value.fields-include' = 'EXCEPT_KEY');
INSERT INTO tiers `

// runUsers runs a query over two users of tier a and one of tier b.
func runUsers(t *testing.T, query string) (*offline.Job, error) {
	job, err := offline.Start(load(t, "job.sql", keyedTables+query))
	must(t, err)
	for i, tier := range "aab" {
		_, err := job.Append("in", record.Record{
			Key: fmt.Append(nil, "u", i), Value: fmt.Appendf(nil, `{"tier":"%c"}`, tier),
		})
		must(t, err)
	}
	return job, job.Commit(t.Context())
}

// wantTiers compares the compacted output, in which a row reads as k,j:n.
func wantTiers(t *testing.T, job *offline.Job, want string) {
	t.Helper()
	rows := map[string]string{}
	for _, r := range job.Output("out") {
		rows[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	short := strings.NewReplacer(`{"k":`, "", `"j":`, "", `{"n":`, "", `"`, "", "}", "", "map[", "", "]", "")
	if got := short.Replace(fmt.Sprint(rows)); got != want {
		t.Errorf("the topic has %s, want %s", got, want)
	}
}

func TestAggregatesReadTheKeyOfTheirInput(t *testing.T) {
	for _, table := range []string{"visits", "users"} {
		job, err := runUsers(t, "SELECT tier, 'x', COUNT(DISTINCT id) * 10 + COUNT(*) FROM "+table+" GROUP BY tier")
		must(t, err)
		wantTiers(t, job, "a,x:22 b,x:11")
	}
}

func TestAnEditRewritesTheSink(t *testing.T) {
	const counts = "SELECT tier, 'x', COUNT(*) n FROM "
	for _, c := range []struct{ query, old, changed, want string }{
		{counts + "visits GROUP BY tier HAVING n > 0", "> 0", "> 1", "a,x:2"},
		{counts + "visits GROUP BY tier HAVING n > 1", "HAVING n > 1", "", "a,x:2 b,x:1"},
		{counts + "visits GROUP BY tier", "'x'", "'y'", "a,y:2 b,y:1"},
		{counts + "users GROUP BY tier", "GROUP", "WHERE id = 'u0' GROUP", "a,x:1"},
		{"SELECT id, 'x', 1 FROM users", "1 FROM users", "2 FROM users WHERE tier = 'b'", "u2,x:2"},
	} {
		t.Run(c.changed, func(t *testing.T) {
			job, err := runUsers(t, c.query)
			must(t, err)
			must(t, job.Restart(load(t, "job.sql", keyedTables+strings.Replace(c.query, c.old, c.changed, 1))))
			must(t, job.Commit(t.Context()))
			wantTiers(t, job, c.want)
		})
	}
}

func TestARecordErrorOfAJobNamesTheLine(t *testing.T) {
	_, err := runUsers(t, "SELECT id, 'x', 1 FROM visits\nWHERE CAST(tier AS INT) > 0")
	if err == nil || !strings.Contains(err.Error(), "job.sql:9") {
		t.Errorf("the error is %v, want one for line 9", err)
	}
}
