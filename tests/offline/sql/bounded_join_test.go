package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const (
	boundsJoins = "SET 'weir.bounded_joins' = 'true';\n"

	// lotTable takes the event time. A lot lasts from ms to ends.
	lotTable = `CREATE TABLE lots (id INT, k INT, ms BIGINT, sec INT, ends BIGINT, closes AS TO_TIMESTAMP_LTZ(ends, 3),
  ts AS %s, WATERMARK FOR ts AS ts - INTERVAL '2' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json', ` + writesLetters + `);
CREATE TABLE other LIKE lots;
CREATE VIEW later AS SELECT id, k, ms, sec, ends, closes, ts - INTERVAL '3' SECOND AS ts FROM lots WHERE id > 2;
`
	byMillis, bySeconds = "TO_TIMESTAMP_LTZ(ms, 3)", "TO_TIMESTAMP_LTZ(sec, 0)"
	lotPairs            = "$APPEND SELECT x.id, y.id FROM lots x JOIN lots y ON x.k = y.k AND y.ms BETWEEN x.ms AND x.ends"
	storedLots          = "appended-join-y stored"
)

func lotScript(random *rand.Rand, time, query string) string {
	return ruleScript(random, dropsRecords, fmt.Sprintf(lotTable, time)+query)
}

func lot(id int, k any, ms int, ends any) record.Record {
	value := fmt.Appendf(nil, `{"id":%d,"k":%v,"ms":%d,"sec":%d,"ends":%v}`, id, k, ms, ms/1000, ends)
	return record.Record{Value: value, Partition: int32(id % 2), Timestamp: int64(ms)}
}

// randomLots returns records of which none is late. Many times lie on the edge of a second.
func randomLots(random *rand.Rand, count int) (all []record.Record) {
	for id := range count {
		ms := 1000*(100+id/3-random.IntN(2)) - random.IntN(2)
		var ends any = ms + 1000*(random.IntN(9)-1) + random.IntN(3) - 1
		if random.IntN(12) == 0 {
			ends = "null"
		}
		all = append(all, lot(id, random.IntN(2), ms, ends))
	}

	// These move the watermark past all bounds. They have no key, so the join does not store them.
	return append(all, lot(count, "null", 900_000, 0), lot(count+1, "null", 900_000, 0))
}

func TestBoundedJoinsKeepTheRowsOfRandomQueries(t *testing.T) {
	cases := []struct{ time, bounds string }{
		{byMillis, "y.ms BETWEEN x.ms AND x.ends"},
		{byMillis, "y.ts [>|>=] x.ts [|- $TEN] AND y.ts [<|<=] x.closes"},
		{byMillis, "x.ms - 4000 <= y.ms AND x.ends [>|>=|=] y.ms [+ 1000|- 4000]"},
		{bySeconds, "y.sec BETWEEN x.sec - 4 AND x.sec + [0|5]"},
		{byMillis, "x.ts BETWEEN y.ts AND y.closes AND x.ms < y.ms + 5000 AND x.ms <= y.ends"},
	}

	for seed := range testrun.Seeds(t, 10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random, c := rand.New(rand.NewPCG(seed, 1)), cases[int(seed)%len(cases)]
			script := lotScript(random, c.time, "[|"+prunesState+"]"+ruleSettings+
				"$APPEND SELECT x.id, y.id FROM [lots|later] x JOIN [lots|later|other] y ON x.k = y.k [AND|WHERE] "+
				c.bounds+" [|AND y.id > 9]")
			t.Log(script)
			compareBounded(t, random, script)
		})
	}
}

func compareBounded(t *testing.T, random *rand.Rand, script string) {
	records := randomLots(random, 90)
	plain := startRuleJob(t, rulesOff+script, offline.Options{})
	plain.send(records)
	want := plain.finish()

	// A late record has no pairs, and each side reports it.
	records = slices.Insert(records, 40+random.IntN(50), lot(777, 1, 103_000, 900_000))
	check := func(job ruleJob) {
		all := job.finish()
		pairs := slices.DeleteFunc(slices.Clone(all), func(row string) bool { return strings.Contains(row, `_id":777`) })
		wantRuleRows(t, pairs, want)
		if late := len(all) - len(pairs); late != 2 {
			t.Errorf("the late record is reported %d times, want 2", late)
		}
	}

	options := offline.Options{Random: random, Subtasks: 2, Unaligned: random.IntN(2) == 0}
	job := startRuleJob(t, boundsJoins+script, options)
	for part := range slices.Chunk(records, 15) {
		job.send(part)
		job.crash()
	}
	check(job)

	// This job has the highest possible watermark before each record.
	prompt := startRuleGraph(t, offline.Options{Graph: job.Options().Graph})
	for one := range slices.Chunk(records, 1) {
		prompt.commit(one)
	}
	check(prompt)

	if left := countEntries(job.Job)[storedLots]; left > 0 || len(want) == 0 {
		t.Errorf("the join ends with %d entries and %d results, want only results", left, len(want))
	}
}

func TestABoundedJoinReportsALateRecord(t *testing.T) {
	for setting, want := range map[string]string{"": `appended {"p":0,"q":4}`, boundsJoins: `"r_id":4`} {
		job := startRuleJob(t, setting+lotScript(nil, byMillis, lotPairs), offline.Options{})
		job.commit([]record.Record{lot(0, 1, 1000, 5000), lot(2, 2, 20_000, 0), lot(3, 2, 20_000, 0)})
		job.commit([]record.Record{lot(4, 1, 4000, 0)})

		if got := strings.Join(job.finish(), "\n"); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", setting, got, want)
		}
	}
}

func TestABoundedJoinRemovesMoreRowsThanOneCallReads(t *testing.T) {
	const query = "$APPEND SELECT x.id, CHAR_LENGTH(s) FROM lots x " +
		"JOIN (SELECT k, ms, REPEAT('x', 9000 + id) s FROM lots) y ON x.k = y.k + 1 AND y.ms BETWEEN x.ms AND x.ends"
	job := startRuleJob(t, boundsJoins+lotScript(nil, byMillis, query), offline.Options{})
	for id := range 300 {
		job.send([]record.Record{lot(id, 1, 1000+id, 2000)})
	}
	job.commit(nil)
	before := job.storedBytes("appended-join-y")

	job.commit([]record.Record{lot(0, 2, 9000, 0), lot(1, 2, 9000, 0)})
	if after := job.storedBytes("appended-join-y"); before < 2<<20 || after > 20_000 {
		t.Errorf("the join has %d bytes and then %d, want 300 rows and then two", before, after)
	}
}

func TestAJoinKeepsItsStateWhenItsBoundsChange(t *testing.T) {
	plain := lotScript(nil, byMillis, lotPairs)
	bounded := boundsJoins + plain
	shorter := strings.Replace(bounded, "AND x.ends", "AND x.ends - 20000", 1)

	for name, edit := range map[string][2]string{
		"gained": {plain, bounded}, "lost": {bounded, plain}, "longer": {shorter, bounded},
		"with event time behind it": {bounded, "SET 'weir.event_time' = 'declared';" + bounded},
	} {
		t.Run(name, func(t *testing.T) {
			job := startRuleJob(t, edit[0], offline.Options{})
			job.commit([]record.Record{lot(0, 1, 1000, 25_000)})
			must(t, job.edit(load(t, "job.sql", edit[1]).Graph))

			job.commit([]record.Record{lot(2, 2, 20_000, 0), lot(3, 2, 20_000, 0)})
			job.commit([]record.Record{lot(4, 1, 25_000, 0)})
			wantRuleRows(t, job.finish(), []string{`appended {"p":0,"q":0}`, `appended {"p":0,"q":4}`})
		})
	}
}

func TestAStoredBoundedJoinContinues(t *testing.T) {
	script := boundsJoins + lotScript(nil, byMillis, lotPairs)
	records := randomLots(rand.New(rand.NewPCG(1, 0)), 60)
	whole, restored := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	whole.commit(records[:30])
	restored.commit(records[:30])

	must(t, restored.Restore(storedCheckpoint(t, "testdata/bounded-join-1.json", whole.Job), restored.Options()))
	before := countEntries(restored.Job)[storedLots]
	whole.send(records[30:])
	restored.send(records[30:])
	wantRuleRows(t, restored.finish(), whole.finish())

	if after := countEntries(restored.Job)[storedLots]; before == 0 || after > 0 {
		t.Errorf("the join has %d entries and then %d, want its stored timers to remove all", before, after)
	}
}

func TestMistakesInTheBoundsOfAJoin(t *testing.T) {
	const pipeline = `{version: 1, job: j, sinks: {out: {from: j, topic: out}},
sources: {a: {topic: a, format: json, time: {from: t, disorder: 1s}, on_late: drop}, b: {topic: b, format: json},
  c: {topic: c, format: json, time: {from: t, disorder: 1s}}},
operators: {j: {from: a, key: k, join: {key: k, %s}}}}`

	for keys, want := range map[string]string{
		"with: a, ttl: forever, left_until: right.t":            "expected only fields of left",
		"with: a, ttl: forever, right_until: string(right.t)":   "expected an integer",
		"with: a, ttl: forever, type: left, left_until: left.t": "needs an inner join",
		"with: a, between: [0s, 1s], left_until: left.t":        "needs an inner join",
		"with: b, ttl: forever, left_until: left.t":             "needs event time on both sides",
		"with: c, ttl: forever, left_until: left.t":             "on_late",
		"with: a, ttl: forever, event_time: false":              "order: arrival",
	} {
		if got := validation("job.yaml", fmt.Sprintf(pipeline, keys)); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %q", keys, got, want)
		}
	}
}
