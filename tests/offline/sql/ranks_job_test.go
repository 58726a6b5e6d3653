package sql

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file also compiles in the trees of the releases, where it writes the files for ranks_stored_test.go.

func placed(function, input, order string, n int) string {
	return fmt.Sprintf("(SELECT k, id, n, price, note, tags, %s() OVER (PARTITION BY k ORDER BY %s) AS rn FROM %s) "+
		"WHERE rn <= %d", function, order, input, n)
}

// formerRankings has a query for each form that a ranking had.
var formerRankings = map[string]string{
	"by_time":    placed("ROW_NUMBER", "events", "ts DESC", 1),
	"by_arrival": placed("ROW_NUMBER", "events", "pt DESC", 1),
	"best":       placed("ROW_NUMBER", "events", "n DESC", 1),
	"three":      placed("ROW_NUMBER", "events", "n DESC", 3),
	"many":       placed("ROW_NUMBER", "events", "n DESC", 101),
	"tied":       placed("RANK", "events", "n DESC", 2),
	"table_best": placed("ROW_NUMBER", "items", "n DESC", 1),
	"table_top":  placed("ROW_NUMBER", "items", "n DESC", 3),
	"table_tied": placed("DENSE_RANK", "items", "n", 2),
}

// rankingReaders read the ranking @. Their first two columns are the key.
var rankingReaders = map[string]string{
	"placed": "SELECT k, rn, CONCAT_WS(' ', note, CAST(price AS STRING), CAST(tags['z<'] AS STRING)) FROM @",
	"own":    "SELECT id, 0, note FROM @",
	"sums":   "SELECT k, MOD(n, 2), CAST(SUM(price) AS STRING) FROM @ AND n > 0 GROUP BY k, MOD(n, 2)",
	"texts":  "SELECT n, n, MAX(JSON_STRING(tags)) FROM (SELECT n, tags FROM @) GROUP BY n",
	"joined": "SELECT r.id, i.id, i.note FROM (SELECT id, n FROM @) r JOIN items i ON r.n = i.id",
	"called": "SELECT k, k, CAST(SUM(same(n)) AS STRING) FROM @ GROUP BY k",
}

// rankingSettings has the settings of each job with all rankings and readers.
var rankingSettings = map[string]string{
	"plain":  "SET 'table.exec.state.ttl' = '0';",
	"ttl":    "SET 'table.exec.state.ttl' = '1 h';",
	"sorted": "SET 'table.exec.state.ttl' = '0'; SET 'weir.order' = 'time';",
	"pruned": "SET 'table.exec.state.ttl' = '1 h'; SET 'weir.order' = 'time'; SET 'weir.optimizer.prune_state' = 'true';",
}

const rankingTables = `SET 'pipeline.name' = 'rankings';
SET 'weir.state.cache' = '2GiB'; SET 'parallelism.default' = '2';
CREATE TABLE events (k INT, id INT, n BIGINT, price DECIMAL(24, 2), note STRING, tags MAP<STRING, DOUBLE>,
  ts TIMESTAMP(3), pt AS PROCTIME(), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');
CREATE TABLE items (k INT, id INT PRIMARY KEY NOT ENFORCED, n BIGINT, price DECIMAL(24, 2), note STRING,
  tags MAP<STRING, DOUBLE>)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'items', 'key.format' = 'json', 'value.format' = 'json');
`

func rankingSink(name, query string) string {
	return fmt.Sprintf(`CREATE TABLE %[1]s (a BIGINT, b BIGINT, v STRING, PRIMARY KEY (a, b) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%[1]s', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO %[1]s %[2]s;
`, name, query)
}

// rankingQueries returns the queries by their topics.
func rankingQueries() map[string]string {
	queries := map[string]string{
		"versions": "SELECT e.id, e.id, v.note FROM timed e JOIN latest FOR SYSTEM_TIME AS OF e.ts v ON e.k = v.k",
		"current_": "SELECT k, k, note FROM latest",
	}
	for ranking, from := range formerRankings {
		for reader, query := range rankingReaders {
			if reader != "placed" || !strings.HasSuffix(ranking, "tied") { // tied rows would share a key
				queries[ranking+"_"+reader] = strings.ReplaceAll(query, "@", from)
			}
		}
	}
	return queries
}

const rankingVersions = `CREATE TABLE timed (k INT, id INT, note STRING, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '5' SECOND) WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');
CREATE VIEW latest AS SELECT k, note, ts FROM
  (SELECT k, note, ts, ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) AS rn FROM timed) WHERE rn = 1;
`

var rankingStart = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// The stored checkpoints have read up to rankingsStored records of each topic. From rankingsExpired on,
// the records are a day later.
const rankingsStored, rankingsExpired, rankingsEnd = 50, 80, 90

func rankingOptions(t *testing.T, file, text string, seed uint64) offline.Options {
	o := load(t, file, text)
	o.Subtasks, o.Groups, o.Partitions = 2, 2, topology.Partitions{"events": 2, "items": 2}
	o.Start, o.Unaligned, o.Random = rankingStart.Add(48*time.Hour), true, rand.New(rand.NewPCG(seed, 0))
	return o
}

// appendRanked appends records with many equal values and times.
func appendRanked(t *testing.T, job *offline.Job, from, to int) {
	for i := from; i < to; i++ {
		random := rand.New(rand.NewPCG(uint64(i), 1))
		k, n, item := random.IntN(4), random.IntN(4)+i/30, random.IntN(20)
		at := rankingStart.Add(time.Duration(i/6)*2*time.Second + time.Duration(i/rankingsExpired)*24*time.Hour)
		rest := fmt.Sprintf(
			`"k":%d,"n":%d,"price":12345678901234567%d.50,"note":"<\"%d","tags":{"z<":%d.0,"a":1e21},"ts":%d}`,
			k, n, i, i, i, at.UnixMilli()-int64(random.IntN(2))*2000)

		// Each event is also a change of the table captured.
		captured := fmt.Sprintf(`"op":"c","before":null,"after":{"id":%d,%s`, k+4*(item%2), rest)
		if i%7 == 0 {
			captured = fmt.Sprintf(`"op":"d","after":null,"before":{"id":%d,%s`, k+4*(item%2), rest)
		}
		event := record.Record{Value: fmt.Appendf(nil, `{"id":%d,%s,%s`, i, captured, rest), Partition: int32(k % 2)}
		update := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, item), Partition: int32(item % 2)}
		if random.IntN(6) > 0 {
			update.Value = fmt.Appendf(nil, `{"id":%d,%s`, item, rest)
		}
		for topic, r := range map[string]record.Record{"events": event, "items": update} {
			r.Timestamp = at.UnixMilli()
			_, err := job.Append(topic, r)
			must(t, err)
		}
	}
}

// storedRankings is a job of a release in the middle of its input.
type storedRankings struct {
	// Explained is the result of EXPLAIN for Script.
	Script, Explained string
	Checkpoint        offline.Saved
	// Written has the rows of each topic at the checkpoint.
	Written map[string]map[string]string
}

// writeRankings stores a job with the queries that the release accepts.
func writeRankings(t *testing.T, path, head string, accepts func(script string) bool) {
	stored := storedRankings{Script: head + rankingTables + rankingVersions, Written: map[string]map[string]string{}}
	tables, queries := stored.Script, rankingQueries()
	for _, name := range slices.Sorted(maps.Keys(queries)) {
		if insert := rankingSink(name, queries[name]); accepts(tables + insert) {
			stored.Script += insert
			stored.Written[name] = nil
		}
	}
	writeStored(t, path, stored, stored.Script)
}

// writeUnions stores a job that unites each ranking with a table and with another ranking.
//
//nolint:unused // it runs in the tree of a release
func writeUnions(t *testing.T, path string) {
	stored := storedRankings{Script: rankingSettings["plain"] + rankingTables, Written: map[string]map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(formerRankings)) {
		stored.Script += rankingSink(name, "SELECT id, 0, note FROM "+formerRankings[name]+
			" UNION ALL SELECT id, 1, note FROM items UNION ALL (SELECT id, 2, note FROM items ORDER BY id LIMIT 2)")
		stored.Written[name] = nil
	}
	writeStored(t, path, stored, stored.Script)
}

// writeBackfills stores a job that has just begun to compute a further reader of each ranking.
//
//nolint:unused // it runs in the tree of a release
func writeBackfills(t *testing.T, path string) {
	stored := storedRankings{Written: map[string]map[string]string{}}
	first, added := rankingSettings["plain"]+rankingTables, ""
	for _, name := range slices.Sorted(maps.Keys(formerRankings)) {
		first += "CREATE VIEW v_" + name + " AS SELECT * FROM " + formerRankings[name] + ";" +
			rankingSink(name, "SELECT id, 0, note FROM v_"+name)
		added += rankingSink(name+"_sums", "SELECT n, n, CAST(SUM(price) AS STRING) FROM v_"+name+" GROUP BY n")
		stored.Written[name], stored.Written[name+"_sums"] = nil, nil
	}
	stored.Script = first + added
	writeStored(t, path, stored, first)
}

// writeStored stores a job that runs the script first, and changes to stored.Script shortly before the end.
func writeStored(t *testing.T, path string, stored storedRankings, first string) {
	job, err := offline.Start(rankingOptions(t, "job.sql", first, 1))
	must(t, err)
	appendRanked(t, job, 0, rankingsStored/2)
	must(t, job.Commit(t.Context()))
	for i := rankingsStored / 2; i < rankingsStored; i += 5 {
		appendRanked(t, job, i, i+5)
		must(t, job.Step(t.Context(), 3))
	}
	if first != stored.Script {
		must(t, job.Restart(rankingOptions(t, "job.sql", stored.Script, 1)))
		must(t, job.Step(t.Context(), 12))
	}
	must(t, job.Checkpoint(t.Context()))

	stored.Explained = ask(t, stored.Script+"EXPLAIN", nil, query.Options{Warn: quiet, Verbs: goFunctions(t)})
	stored.Checkpoint, err = job.Save()
	must(t, err)
	for name := range stored.Written {
		stored.Written[name] = compactedTopic(job, name)
	}

	file, err := os.Create(path)
	must(t, err)
	compressed := gzip.NewWriter(file)
	must(t, json.NewEncoder(compressed).Encode(stored))
	must(t, compressed.Close())
	must(t, file.Close())
}
