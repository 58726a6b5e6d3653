package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const enrichedTables = `SET 'pipeline.name' = 'shop';
CREATE TABLE events (id INT, c INT, ts TIMESTAMP_LTZ(3), pt AS PROCTIME(), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
CREATE TABLE latest (id INT PRIMARY KEY, c INT, ts TIMESTAMP_LTZ(3), pt AS PROCTIME(),
    WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'in', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE tiers (k STRING, j STRING, n BIGINT, PRIMARY KEY (k, j) NOT ENFORCED) WITH ('connector' = 'upsert-kafka',
  'topic' = 'out', 'value.format' = 'json', 'key.format' = 'json', 'value.fields-include' = 'EXCEPT_KEY');
CREATE TABLE several (c INT, tag STRING, extra INT)` + inDatabase +
	"CREATE TABLE single (PRIMARY KEY (c) NOT ENFORCED) WITH ('lookup.cache.max-rows' = '2') LIKE several;\n"

// sumByTag returns a query over the lookups of from in table.
func sumByTag(from, table string) string {
	return "INSERT INTO tiers SELECT COALESCE(tag, 'none'), 'x', SUM(id) FROM " + from + " e LEFT JOIN " + table +
		" FOR SYSTEM_TIME AS OF PROCTIME() t ON t.c = e.c GROUP BY COALESCE(tag, 'none')"
}

// withTags compiles a script whose database has these tags for each value of c.
func withTags(t *testing.T, script string, tags [][]string) offline.Options {
	t.Helper()
	var rows []byte
	for key, list := range tags {
		for _, tag := range list {
			rows = fmt.Appendf(rows, `{"c":%d,"tag":%q}`, key, tag)
		}
	}
	return withStandIn(t, enrichedTables+script, rows)
}

func randomTags(random *rand.Rand, most int) [][]string {
	tags := make([][]string, 4)
	for c := range tags {
		for range random.IntN(most + 1) {
			tags[c] = append(tags[c], string(rune('a'+random.IntN(3))))
		}
	}
	return tags
}

// TestARetractionTakesBackTheRowThatWasFound changes the database between the changes of each row.
func TestARetractionTakesBackTheRowThatWasFound(t *testing.T) {
	for seed := range testrun.Seeds(t, 4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { changeRowsAndDatabase(t, seed) })
	}
}

func changeRowsAndDatabase(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	table, most := "single", 1
	if seed%2 == 1 {
		table, most = "several", 3
	}
	script := strings.Replace(sumByTag("(SELECT * FROM latest)", table), "PROCTIME()", "e.pt", 1)
	tags := randomTags(random, most)

	inTimeOrder := seed%4 >= 2 // changes then wait, so the test cannot know which database they meet
	if inTimeOrder {
		script = "SET 'weir.order' = 'time';" + script
	}
	options := func() offline.Options {
		o := withTags(t, script, tags)
		o.Random, o.Subtasks, o.Groups = rand.New(rand.NewPCG(seed, 1)), 1+random.IntN(3), 12
		o.Unaligned = random.IntN(2) == 0
		return o
	}
	job, err := offline.Start(options())
	must(t, err)
	defer job.Close()

	found, keys := map[int][]string{}, map[int]int{}
	for n := 1; n <= 60; n++ {
		id := 1 << random.IntN(6)
		r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: int64(n / 3)}
		delete(found, id)
		if random.IntN(5) > 0 {
			keys[id] = (keys[id] + 1 + random.IntN(3)) % len(tags) // a row that stays the same is no change
			r.Value = fmt.Appendf(nil, `{"id":%d,"c":%d,"ts":%d}`, id, keys[id], r.Timestamp)
			found[id] = tags[keys[id]]
		}
		_, err := job.Append("in", r)
		must(t, err)
		must(t, job.Step(t.Context(), random.IntN(3)))

		switch {
		case n%20 == 10:
			must(t, job.Checkpoint(t.Context()))
			must(t, job.Restart(options()))
		case n%20 == 0 && !inTimeOrder:
			must(t, job.Commit(t.Context()))
			tags = randomTags(random, most)
			must(t, job.Restart(options()))
		}
	}

	must(t, job.Finish(t.Context()))
	wantTiers(t, job, sumsOfTags(found))
}

func sumsOfTags(found map[int][]string) string {
	sums := map[string]int{}
	for id, tags := range found {
		if tags == nil {
			tags = []string{"none"}
		}
		for _, tag := range tags {
			sums[tag+",x"] += id
		}
	}
	return strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(sums), "map["), "]")
}

func TestALookupForgetsFinalRows(t *testing.T) {
	for _, table := range []string{"single", "several"} {
		script := "SET 'weir.order' = 'time';" +
			sumByTag("(SELECT /*+ STATE_TTL('events' = '1min') */ id, MAX(c) c FROM events GROUP BY id)", table)
		job, err := offline.Start(withTags(t, script, [][]string{{"a"}}))
		must(t, err)

		for hour := range int64(21) {
			at := min(hour*3_600_000, 19*3_600_000+5000) // the last record only moves the watermark
			value := fmt.Appendf(nil, `{"id":%d,"c":0,"ts":%d}`, hour, at)
			_, err := job.Append("in", record.Record{Value: value, Timestamp: at})
			must(t, err)
			must(t, job.Commit(t.Context()))
		}

		wantTiers(t, job, "a,x:190")
		if n := len(job.State()["tiers-lookup-t.rows"]); n == 0 || n > 10 {
			t.Errorf("the lookup in %s stores %d entries, want those of its last row", table, n)
		}
	}
}

func TestEditsAroundALookup(t *testing.T) {
	const direct = "INSERT INTO tiers SELECT CAST(id AS STRING), tag, 1 FROM (SELECT * FROM latest WHERE id > 0) e " +
		"JOIN single FOR SYSTEM_TIME AS OF PROCTIME() t ON t.c = e.c"
	tags := [][]string{{"a"}, {"b"}}
	sums := sumByTag("latest", "single")

	for name, c := range map[string]struct{ query, old, changed, want string }{
		"stream": {sumByTag("events", "single"), "GROUP", "WHERE extra IS NULL GROUP", "a,x:3 b,x:1"},
		"column": {sums, "GROUP", "WHERE extra IS NULL GROUP", "a,x:2 b,x:1"},
		"list":   {sumByTag("latest", "several"), "SUM(id)", "SUM(id) + COUNT(pt)", "a,x:3 b,x:2"},
		"filter": {direct, "id > 0", "id > 1", "2,a:1"},
		"key":    {sums, "= e.c", "= 1 - e.c", "a,x:1 b,x:2"},
		"added":  {"INSERT INTO tiers SELECT 'z', 'z', COUNT(*) FROM latest;", ";", ";" + sums, "a,x:2 b,x:1 z,z:2"},
	} {
		t.Run(name, func(t *testing.T) {
			job, err := offline.Start(withTags(t, c.query, tags))
			must(t, err)
			must(t, send(t, job, "in", `{"id":1}`, `{"id":1,"c":0}`))
			must(t, send(t, job, "in", `{"id":2}`, `{"id":2,"c":0}`))

			must(t, job.Restart(withTags(t, strings.Replace(c.query, c.old, c.changed, 1), tags)))
			must(t, send(t, job, "in", `{"id":1}`, `{"id":1,"c":1}`))
			wantTiers(t, job, c.want)
		})
	}
}
