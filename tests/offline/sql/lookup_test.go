package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

const lookupTables = `SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE visits (id DECIMAL(5,2), shop STRING, pages ARRAY<STRING>, tags ARRAY<STRING>)
  WITH ('connector' = 'kafka', 'topic' = 'visits', 'format' = 'json');
CREATE TABLE users (shop STRING, id INT, tier STRING, age INT, PRIMARY KEY (shop, id) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'users', 'key.format' = 'json', 'value.format' = 'json',
    'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE accounts (id INT PRIMARY KEY, tier STRING, age INT)
  WITH ('connector' = 'kafka', 'topic' = 'accounts', 'format' = 'debezium-json');
CREATE TABLE tiers (k STRING, j STRING, n BIGINT, PRIMARY KEY (k, j) NOT ENFORCED) WITH ('connector' = 'upsert-kafka',
  'topic' = 'out', 'value.format' = 'json', 'key.format' = 'json', 'value.fields-include' = 'EXCEPT_KEY');
INSERT INTO tiers `

const (
	byUser = "SELECT tier, 'x', COUNT(*) n FROM visits JOIN users FOR SYSTEM_TIME AS OF PROCTIME() USING (id, shop) " +
		"WHERE TRUE GROUP BY tier"
	byAccount = "SELECT tier, 'x', COUNT(*) n FROM visits JOIN accounts FOR SYSTEM_TIME AS OF PROCTIME() USING (id) " +
		"WHERE TRUE GROUP BY tier"
	byPage = "SELECT page, shop, COUNT(*) n FROM visits, UNNEST(pages) p (page) WHERE TRUE GROUP BY page, shop"
)

// send processes one record. An empty value is a tombstone.
func send(t *testing.T, job *offline.Job, topic, key, value string) error {
	_, err := job.Append(topic, record.Record{Key: []byte(key), Value: append([]byte(nil), value...)})
	must(t, err)
	return job.Commit(t.Context())
}

func TestTheRowsOfAFileWaitForTheFileThatTheyLookUp(t *testing.T) {
	const rows = 3000
	var lines strings.Builder
	for id := range rows {
		fmt.Fprintf(&lines, "{\"id\":%d,\"boss\":%d}\n", id, rows-1-id)
	}
	files := map[string]string{"a": lines.String(), "b": lines.String()}

	for _, from := range []string{
		"a JOIN b $now r ON r.id = a.boss", "a LEFT JOIN a $now r ON r.id = a.boss",
		"a JOIN b $now ON b.id = a.boss JOIN a $now r ON r.id = b.boss",
	} {
		script := "CREATE TABLE a (id INT PRIMARY KEY, boss INT); CREATE TABLE b (id INT PRIMARY KEY, boss INT);" +
			"SELECT COUNT(r.id) AS n FROM " + strings.ReplaceAll(from, "$now", "FOR SYSTEM_TIME AS OF PROCTIME()")
		got := ask(t, script, files, query.Options{Final: true, JSON: true, Warn: quiet})
		if got != fmt.Sprintf("{\"n\":%d}\n", rows) {
			t.Errorf("%s gives %s", from, got)
		}
	}
}

func TestAllSpellingsOfAKeyAreOneRow(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", lookupTables+byUser))
	must(t, err)
	for _, change := range [][2]string{
		{`{"shop":"s","id":1}`, `{"tier":"a"}`},
		{`{"id": "1", "shop": "\u0073", "other": 0}`, `{"tier":"b"}`},
		{`{"shop":"s","id":2}`, `{"tier":"deleted"}`},
		{` {"shop": "s", "id": 2.0}`, ""},
		{`{"shop":null,"id":3}`, `{"tier":"unmatched"}`},
	} {
		must(t, send(t, job, "users", change[0], change[1]))
	}
	for _, visit := range []string{`{"shop":"s","id":1}`, `{"shop":"s","id":2}`, `{"id":3}`} {
		must(t, send(t, job, "visits", "", visit))
	}
	wantTiers(t, job, "b,x:1")
}

func TestAKeyMustHaveItsColumns(t *testing.T) {
	for key, want := range map[string]string{
		`u1`: "'key.format'", `[1]`: "'key.format'", `{"id":1}`: "part 'shop'", `{"id":"x","shop":"s"}`: "INT",
	} {
		job, err := offline.Start(load(t, "job.sql", lookupTables+"SELECT tier, 'x', COUNT(*) FROM users GROUP BY tier"))
		must(t, err)
		if err := send(t, job, "users", key, `{}`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the key %s gives the error %v, want %s", key, err, want)
		}
	}
}

func TestGroupsSurviveAFurtherColumnBeforeThem(t *testing.T) {
	const visit = `{"shop":"s","id":1,"pages":["a"]}`
	for name, c := range map[string]struct{ query, key, row, old, changed, want string }{
		"users": {byUser, `{"shop":"s","id":1}`, `{"tier":"a","age":9}`, "TRUE", "age > 0", "a,x:2"},
		"accounts": {
			byAccount, `{"id":1}`, `{"op":"c","before":null,"after":{"id":1,"tier":"a","age":9}}`, "TRUE", "age > 0", "a,x:2",
		},
		"UNNEST":       {byPage, "", "", "TRUE", "id > 0", "a,s:2"},
		"other array":  {byPage, "", "", "(pages)", "(tags)", ""},
		"other parent": {byPage, "", "", "visits", "(SELECT pages, UPPER(shop) shop FROM visits)", ""},
	} {
		t.Run(name, func(t *testing.T) {
			job, err := offline.Start(load(t, "job.sql", lookupTables+c.query))
			must(t, err)
			if c.row != "" {
				must(t, send(t, job, name, c.key, c.row))
			}
			must(t, send(t, job, "visits", "", visit))
			err = job.Restart(load(t, "job.sql", lookupTables+strings.Replace(c.query, c.old, c.changed, 1)))
			if refused := c.want == ""; refused != (err != nil) {
				t.Fatalf("the restart has the error %v", err)
			} else if !refused {
				must(t, send(t, job, "visits", "", visit))
				wantTiers(t, job, c.want)
			}
		})
	}
}
