package ttl

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	longTTL = "SET 'table.exec.state.ttl' = '30 d';"

	timeColumns = `pt AS PROCTIME(), written TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
		ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND`
	asStream = "WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = "
	asTable  = "WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = "

	// The TTL of the query for counts gives the table a event time in every script.
	sideEffectTables = `SET 'pipeline.name' = 'effects';
		CREATE TABLE a (k INT, n BIGINT, ` + timeColumns + `) ` + asStream + `'a',
			'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead');
		CREATE TABLE b (k INT, n BIGINT, ` + timeColumns + `) ` + asStream + `'b');
		CREATE TABLE plain (k INT, n BIGINT) ` + asStream + `'b');
		CREATE TABLE items (k INT PRIMARY KEY NOT ENFORCED, n BIGINT, ` + timeColumns + `) ` + asTable + `'items');
		CREATE TABLE counts (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) ` + asTable + `'counts');
		CREATE TABLE keyed (k INT PRIMARY KEY NOT ENFORCED, n BIGINT, t TIMESTAMP(3)) ` + asTable + `'keyed');
		CREATE TABLE events (k INT, n BIGINT, t TIMESTAMP(3)) ` + asStream + `'events');
		CREATE TABLE dated (k INT, t TIMESTAMP_LTZ(3) METADATA FROM 'timestamp') ` + asStream + `'events');
		INSERT INTO counts SELECT k, COUNT(*) FROM a GROUP BY k;
		INSERT INTO `

	firstRowBy = " FROM a QUALIFY 1 = ROW_NUMBER() OVER (PARTITION BY k ORDER BY "
)

var sideEffectQueries = map[string]string{
	"copy":            "events SELECT k, n, written FROM a",
	"dead letters":    "events SELECT k, 6 / (n % 3), pt FROM a",
	"sink timestamp":  "dated SELECT k, ts FROM a",
	"union":           "events SELECT k, n, pt FROM a UNION ALL SELECT k, n, written FROM b",
	"first row":       "events SELECT k, n, written" + firstRowBy + "pt)",
	"last row":        "keyed SELECT k, n, pt" + firstRowBy + "pt DESC)",
	"last written":    "keyed SELECT k, n, ts" + firstRowBy + "written DESC)",
	"last by column":  "keyed SELECT k, n, ts" + firstRowBy + "ts DESC)",
	"greatest":        "keyed SELECT k, n, pt" + firstRowBy + "n DESC)",
	"group":           "keyed SELECT k, COUNT(ts), MAX(written) FROM a GROUP BY k",
	"time of a group": "keyed SELECT k, SUM(n), PROCTIME() FROM a GROUP BY k HAVING SUM(n) > 9",
	"two groups": "keyed SELECT k % 2, SUM(n), MAX(t) " +
		"FROM (SELECT k, SUM(n) n, MAX(pt) t FROM a GROUP BY k) GROUP BY k % 2",
	"running sum": "events SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY pt), pt FROM a",
	"range": "events SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY pt " +
		"RANGE BETWEEN INTERVAL '10' MINUTE PRECEDING AND CURRENT ROW), pt FROM a",
	"join":          "events SELECT a.k, a.n * b.n, b.written FROM a JOIN b ON a.k = b.k",
	"time of pairs": "events SELECT a.k, a.n * b.n, PROCTIME() FROM a JOIN b ON a.k = b.k",
	"mixed join":    "events SELECT a.k, a.n * p.n, a.pt FROM a JOIN plain p ON a.k = p.k",
	"outer join":    "keyed SELECT CAST(a.n AS INT), b.n, a.pt FROM a LEFT JOIN b ON a.n = b.n - 1",
	"latest pair":   "keyed SELECT a.k, a.n, i.written FROM a JOIN items i ON a.k = i.k",
	"latest group":  "keyed SELECT k, SUM(n), MAX(ts) FROM a GROUP BY k, n % 3",
	"lookup":        "events SELECT a.k, i.n, a.pt FROM a JOIN items FOR SYSTEM_TIME AS OF a.pt i ON a.k = i.k",
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func compile(t *testing.T, script string) *topology.Graph {
	t.Helper()
	c, err := config.Parse("job.sql", []byte(script), nil)
	must(t, err)
	return c.Graph
}

func TestALongTTLChangesNoRecordOfASink(t *testing.T) {
	scripts := map[string]string{
		"mini-batch": "SET 'table.exec.mini-batch.enabled' = 'true';" + sideEffectTables + sideEffectQueries["group"],
	}
	for name, query := range sideEffectQueries {
		scripts[name] = sideEffectTables + query
	}

	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			without, with := compile(t, script), compile(t, longTTL+script)
			for seed := range testrun.Seeds(t, 3) {
				want, got := sinkRecords(t, without, seed), sinkRecords(t, with, seed)
				if !slices.Equal(got, want) {
					t.Fatalf("seed %d\nonly with a TTL: %.400s\nonly without:    %.400s", seed, except(got, want), except(want, got))
				}
			}
		})
	}
}

func except(list, others []string) string {
	rest := slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
	return strings.Join(rest, ", ")
}

// sinkRecords gives a job a record each minute, and returns all that it writes. The column is in one of
// three time zones, up to half an hour old, and sometimes null.
func sinkRecords(t *testing.T, graph *topology.Graph, seed uint64) (all []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	zone := []time.Duration{8 * time.Hour, 0, -5 * time.Hour}[seed%3]
	job, err := offline.Start(offline.Options{Graph: graph, Start: start, Subtasks: 2, Groups: 4})
	must(t, err)
	must(t, job.Commit(t.Context()))

	inputs, outputs := graph.Topics()
	for n := range 40 {
		column := fmt.Sprint(job.Now().Add(zone - time.Duration(random.IntN(30))*time.Minute).UnixMilli())
		if random.IntN(6) == 0 {
			column = "null"
		}
		k := random.IntN(4)
		_, err := job.Append(inputs[random.IntN(len(inputs))], record.Record{
			Key: fmt.Appendf(nil, `{"k":%d}`, k), Value: fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%s}`, k, n, column),
			Timestamp: job.Now().UnixMilli(),
		})
		must(t, err)
		for range 4 {
			must(t, job.Commit(t.Context()))
			job.Wait(15 * time.Second)
		}
	}

	for _, topic := range outputs {
		for _, r := range job.Output(topic) {
			all = append(all, fmt.Sprintf("%s %d %s %s", topic, r.Timestamp, r.Key, r.Value))
		}
	}
	slices.Sort(all)
	return all
}
