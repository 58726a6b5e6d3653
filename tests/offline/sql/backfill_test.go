package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const upserts = `WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = `

const tiers = `SET 'pipeline.name' = 'shop';
CREATE TABLE customers (id INT PRIMARY KEY NOT ENFORCED, tier INT, n INT) ` + upserts + `'customers');
CREATE TABLE orders (tier INT, n INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE big (id INT PRIMARY KEY NOT ENFORCED, n INT) ` + upserts + `'big');
CREATE TABLE tiers (tier INT PRIMARY KEY NOT ENFORCED, n BIGINT) ` + upserts + `'tiers');
CREATE TABLE sales (tier INT PRIMARY KEY NOT ENFORCED, n BIGINT) ` + upserts + `'sales');
CREATE TABLE overall (id INT PRIMARY KEY NOT ENFORCED, n BIGINT) ` + upserts + `'overall');
INSERT INTO big SELECT id, n FROM customers WHERE n > 1;
INSERT INTO tiers SELECT tier, SUM(n) AS n FROM customers WHERE n > 2 GROUP BY tier;
INSERT INTO sales SELECT tier, SUM(n) AS total FROM orders GROUP BY tier HAVING SUM(n) > 3;
`

func runTiers(t *testing.T, script string) *offline.Job {
	t.Helper()
	job, err := offline.Start(load(t, "job.sql", script))
	must(t, err)
	for i := range 9 {
		for _, topic := range []string{"customers", "orders"} {
			value := fmt.Appendf(nil, `{"id":%d,"tier":%d,"n":%[1]d}`, i, i%3)
			_, err := job.Append(topic, record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, i), Value: value})
			must(t, err)
		}
	}
	must(t, job.Commit(t.Context()))
	return job
}

func compactedTopic(job *offline.Job, topic string) map[string]string {
	rows := map[string]string{}
	for _, r := range job.Output(topic) {
		rows[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	return rows
}

func TestEditsOverChangingRowsGiveTheRowsOfAFreshJob(t *testing.T) {
	for name, edit := range map[string][2]string{
		"WHERE":            {"n > 1", "n < 5"},
		"WHERE of a group": {"n > 2", "n > 6"},
		"aggregate":        {"SUM(n) AS n", "MAX(n) + COUNT(*) AS n"},
		"HAVING":           {"> 3", "> 10"},
		"new INSERT":       {"INSERT", "INSERT INTO overall SELECT 0, COUNT(*) FROM customers; INSERT"},
	} {
		t.Run(name, func(t *testing.T) {
			edited := strings.Replace(tiers, edit[0], edit[1], 1)
			job, fresh := runTiers(t, tiers), runTiers(t, edited)
			must(t, job.Restart(load(t, "job.sql", edited)))
			must(t, job.Commit(t.Context()))
			for _, topic := range []string{"big", "tiers", "sales", "overall"} {
				if got, want := compactedTopic(job, topic), compactedTopic(fresh, topic); !maps.Equal(got, want) {
					t.Errorf("%s has %v, want %v", topic, got, want)
				}
			}
		})
	}
}

// The sink would turn the tombstone of the group (tier, id) into one for the new group (tier).
func TestOtherGroupsOverChangingRowsAreRefused(t *testing.T) {
	finer := strings.NewReplacer("tiers (tier INT PRIMARY KEY NOT ENFORCED, n BIGINT",
		"tiers (tier INT, id INT, n BIGINT, "+
			"PRIMARY KEY (tier, id) NOT ENFORCED", "tiers SELECT tier", "tiers SELECT tier, id", "BY tier;", "BY tier, id;")
	err := runTiers(t, finer.Replace(tiers)).Restart(load(t, "job.sql", tiers))
	if err == nil || !strings.Contains(err.Error(), "must delete cannot be derived") {
		t.Errorf("got %v, want a refusal", err)
	}
}
