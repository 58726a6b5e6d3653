package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// laggingQueries read the view lagging, in which each key has the values 1 to records. Each gives
// one row with the value want for a key, unless that key expires between its records.
var laggingQueries = map[string]struct {
	sql           string
	records, want int
}{
	"first row": {"SELECT k, n FROM lagging QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) = 1", 2, 1},
	"join":      {"SELECT a.k, b.n FROM lagging a JOIN lagging b ON a.k = b.k AND a.n < b.n", 2, 2},
	"group":     {"SELECT k, COUNT(*) AS n FROM lagging GROUP BY k HAVING COUNT(*) > 0", 7, 7},
	"top":       {"SELECT k, n FROM lagging QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n) = 1", 7, 1},
	"over":      {"SELECT k, COUNT(*) OVER (PARTITION BY k ORDER BY pt) AS n FROM lagging", 7, 7},
	"regrouped": {"SELECT k, SUM(c) AS n FROM (SELECT k, n, COUNT(*) AS c FROM lagging GROUP BY k, n) GROUP BY k", 7, 7},
}

// A second producer is ten TTLs behind the first, and writes each of its keys twice per TTL. Its
// record is the first after each restart. The query may drop the records of the first producer.
func TestNoRestartOrRescaleExpiresAKeyFarBehindTheOthers(t *testing.T) {
	for name, q := range laggingQueries {
		for seed := range testrun.Seeds(t, 2) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				every := 1 + seed%2*22
				o := load(t, "job.sql", fmt.Sprintf(lifeTables, "")+
					fmt.Sprintf("CREATE VIEW lagging AS SELECT * FROM events WHERE k < 0 OR MOD(k, %d) = 0;", every)+
					"INSERT INTO result SELECT k, 0, CAST(n AS STRING) FROM ("+q.sql+");")
				o.Random, o.Partitions = rand.New(rand.NewPCG(seed, 2)), topology.Partitions{"events": 2}
				o.Groups = 4
				job := startLives(t, o)

				const keys = 12
				for second := range keys + 2*q.records {
					for partition := range 2 {
						lifeEvent{lifeRow{k: 2*second + partition}, 1000 * second}.appendTo(t, job, 2)
						must(t, job.Commit(t.Context()))
						rescaleSometimes(t, job)
					}

					for n := range q.records {
						appendLagging(t, job, second, lifeRow{k: 2*n - second - 1, n: n + 1})
					}
					must(t, job.Commit(t.Context()))
				}

				got, want := lifeResult(job), fmt.Sprintf(`{"text":"%d"}`, q.want)
				for k := -keys; k < 0; k++ {
					if row := got[fmt.Sprintf(`{"k":%d,"place":0}`, k)]; row != want {
						t.Errorf("the key %d has %q, want %s", k, row, want)
					}
				}
			})
		}
	}
}

func rescaleSometimes(t *testing.T, job *offline.Job) {
	if o := job.Options(); o.Random.IntN(3) == 0 {
		o.Subtasks, o.Groups = 1+o.Random.IntN(3), 3+o.Random.IntN(3)
		must(t, job.Restart(o))
	}
}

// appendLagging appends a row with a negative key, ten TTLs behind the given second.
func appendLagging(t *testing.T, job *offline.Job, second int, r lifeRow) {
	if r.k >= 0 {
		return
	}

	value := fmt.Appendf(nil, `{"k":%d,"n":%d}`, r.k, r.n)
	_, err := job.Append("events", record.Record{Value: value, Timestamp: int64(lifeStart + 1000*second - 10*lifeTTL)})
	must(t, err)
}

// One key is far behind, and has a record each second. Every fourth one passes, and its state ends.
func TestADeduplicationKeepsItsPeriodFarBehindTheOthers(t *testing.T) {
	o := load(t, "job.yaml", `{version: 1, job: lives, sources: {events: {topic: events, format: json}},
		operators: {own: {from: events, filter: k < 0}, first: {from: own, key: k, deduplicate: {within: 4s}}},
		sinks: {result: {from: first, topic: result}}}`)
	o.Random, o.Groups = rand.New(rand.NewPCG(1, 2)), 4
	job := startLives(t, o)

	for second := range 60 {
		commitLives(t, job, lifeEvent{at: 1000 * second})
		rescaleSometimes(t, job)
		if second < 40 {
			appendLagging(t, job, second, lifeRow{k: -1})
			must(t, job.Commit(t.Context()))
		}
	}

	if passed := len(job.Output("result")); passed != 10 {
		t.Errorf("%d records have passed, want 10", passed)
	}
	if left := countEntries(job); len(left) > 0 {
		t.Errorf("the state still has %v", left)
	}
}

// The file has a key that only its entry in the table renewed keeps beyond its next timer.
func TestAStoredRenewalKeepsItsKey(t *testing.T) {
	o := load(t, "job.yaml", `{version: 1, job: lives, sources: {events: {topic: events, format: json}},
		operators: {own: {from: events, filter: k < 0}, first: {from: own, key: k, deduplicate: {within: 4s}}},
		sinks: {result: {from: first, topic: result}}}`)
	o.Groups = 2
	writer, job := startLives(t, o), startLives(t, o)
	for _, second := range []int{0, 7} {
		commitLives(t, writer, lifeEvent{at: 1000 * second})
		appendLagging(t, writer, second, lifeRow{k: -1})
		must(t, writer.Commit(t.Context()))

		lifeEvent{at: 1000 * second}.appendTo(t, job, 1)
		appendLagging(t, job, second, lifeRow{k: -1})
	}

	must(t, job.Restore(storedCheckpoint(t, "testdata/renewed-1.json", writer), job.Options()))
	got, want := entriesOf(job, "first renewed"), entriesOf(writer, "first renewed")
	if len(got) != 1 || !maps.Equal(got, want) {
		t.Errorf("the file has %q, want %q", got, want)
	}

	for _, step := range []struct{ second, keys int }{{10, 1}, {12, 0}} {
		commitLives(t, job, lifeEvent{at: 1000 * step.second})
		if keys := len(entriesOf(job, "first passed")); keys != step.keys {
			t.Errorf("the state has %d keys at second %d, want %d", keys, step.second, step.keys)
		}
	}
}
