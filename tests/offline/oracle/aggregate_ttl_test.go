package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func ttlPipeline(source, options string) string {
	return `
sources:
  a: {topic: a, format: json` + source + `}
operators:
  counts: {from: a, key: k, aggregate: {n: count()}, ` + options + `}
sinks:
  out: {from: counts, topic: out}
`
}

// ttlSend appends a record whose Kafka timestamp is at, and commits two minutes later.
func ttlSend(t *testing.T, job *offline.Job, partition int32, key string, at int64) {
	t.Helper()
	_, err := job.Append("a", record.Record{Value: fmt.Appendf(nil, `{"k":%q}`, key), Partition: partition, Timestamp: at})
	must(t, err)
	must(t, job.Settle(t.Context()))
	job.SetClock(job.Now().Add(2 * time.Minute))
	must(t, job.Commit(t.Context()))
}

func ttlExpectKeys(t *testing.T, job *offline.Job, want ...string) {
	t.Helper()
	var got []string
	for _, e := range job.State()["counts"] {
		if e.Table == "values" {
			got = append(got, string(e.Key))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("the state has the keys %q, want %q", got, want)
	}
}

func TestTTLWaitsForAStalledPartition(t *testing.T) {
	const hour = 3_600_000
	for _, subtasks := range []int{1, 2} {
		job, old := start(t, ttlPipeline("", "ttl: 1h"), subtasks, topology.Partitions{"a": 2}),
			wallClock.UnixMilli()-100*hour
		job.Stall("a", 0, true)
		_, err := job.Append("a", record.Record{Value: []byte(`{"k":"slow"}`), Partition: 1, Timestamp: old})
		must(t, err)
		must(t, job.Commit(t.Context()))
		job.Stall("a", 1, true)
		job.Stall("a", 0, false)
		for i := range int64(4) {
			for key := range 8 { // every subtask gets records
				ttlSend(t, job, 0, fmt.Sprint(key), old+10*i*hour)
			}
		}
		job.Stall("a", 1, false)
		ttlSend(t, job, 1, "slow", old+1)
		if got := output(t, job, "out")["slow"]; !slices.Equal(got, []string{`{"n":1}`, `{"n":2}`}) {
			t.Fatalf("with %d subtasks, the key of the stalled partition has the rows %v", subtasks, got)
		}
		job.SetClock(job.Now().Add(24 * time.Hour)) // a partition that is days behind is waited for that long
		for key := range 8 {                        // the partition is read to its end now
			ttlSend(t, job, 0, fmt.Sprint(key), old+50*hour)
		}
		ttlExpectKeys(t, job, "0", "1", "2", "3", "4", "5", "6", "7")
	}
}

func TestTTLIsNotHeldByRecordsWithoutATimestamp(t *testing.T) {
	job := start(t, ttlPipeline("", "ttl: 10s"), 1, topology.Partitions{"a": 2})
	for i := range 12 { // partition 1 is never quiet for a minute
		key := "busy"
		if i == 0 {
			key = "old"
		}
		_, err := job.Append("a", record.Record{Value: fmt.Appendf(nil, `{"k":%q}`, key), Timestamp: job.Now().UnixMilli()})
		must(t, err)
		_, err = job.Append("a", record.Record{Value: []byte(`{"k":"undated"}`), Partition: 1, Timestamp: -1})
		must(t, err)
		must(t, job.Commit(t.Context()))
		job.SetClock(job.Now().Add(20 * time.Second))
	}
	ttlExpectKeys(t, job, "busy", "undated")
	if got := output(t, job, "out").last()["undated"][0]; got != `{"n":12}` {
		t.Errorf("the key without timestamps has the row %s", got)
	}
}

func TestTTLFollowsTheWatermark(t *testing.T) {
	job := start(t, ttlPipeline(", time: {disorder: 0s, idle: never}", "ttl: 10s"), 1, topology.Partitions{"a": 2})
	ttlSend(t, job, 0, "old", 1_000)
	ttlSend(t, job, 0, "new", 50_000)
	ttlSend(t, job, 1, "other", 10_999)
	ttlExpectKeys(t, job, "old")
	ttlSend(t, job, 1, "other", 11_200)
	ttlExpectKeys(t, job, "other")
}

func TestTTLWithEventTime(t *testing.T) {
	const ttl = 1000
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		emit := []string{"every_update", "on_checkpoint"}[random.IntN(2)]
		events := generate(random, stream{
			source: "a", partitions: 2, count: 150, start: 1e6, step: 600, disorder: 500, keys: 6,
		})
		job := runWithFaults(t, random,
			ttlPipeline(", time: {from: t, disorder: 500ms, idle: never}", "ttl: 1s, emit: "+emit), nil, events)
		want, counts, used := rows{}, map[string]int{}, map[string]int64{}
		for _, e := range inOrder(events) {
			if e.due-used[e.key] >= ttl {
				counts[e.key] = 0
			}
			counts[e.key], used[e.key] = counts[e.key]+1, e.due
			want.add(e.key, map[string]any{"n": counts[e.key]})
		}
		if got := output(t, job, "out"); emit == "every_update" {
			expect(t, "rows", got, want)
		} else {
			expect(t, "final rows", got.last(), want.last())
		}
	})
}

// Each life of a key is one final row, so the totals show a row that is lost, repeated or cut short.
func TestEachLifeOfAKeyEmitsItsLastRow(t *testing.T) {
	const ttl, timed = 1000, ", time: {from: t, disorder: 0s, idle: never}"
	forSeeds(t, 24, func(t *testing.T, random *rand.Rand) {
		input := [][2]string{{"", ""}, {timed, ""}, {timed, ", order: arrival"}}[random.IntN(3)]
		options := "from: a, key: k, aggregate: {n: count(), began: min(t)}, ttl: 1s, emit: " +
			[]string{"every_update", "on_checkpoint", "on_checkpoint"}[random.IntN(3)] + input[1]
		events := generate(random, stream{source: "a", partitions: 1, count: 200, start: 1e6, step: 400, keys: 5})
		for i := range events {
			events[i].written, events[i].fields["t"] = events[i].due, events[i].due
		}
		job := runWithFaults(t, random, `
sources:
  a: {topic: a, format: json`+input[0]+`}
operators:
  plain: {`+options+`}
  lives: {from: plain, key: "key + '/' + string(began)", aggregate: {n: max(n)}}
  ending: {`+options+`, table: true, final: true}
  totals: {from: ending, key: key, aggregate: {lives: count(), n: sum(n)}}
sinks:
  plain_rows: {from: plain, topic: plain}
  life_rows: {from: lives, topic: lives}
  total_rows: {from: totals, topic: totals}
`, nil, events)

		type history struct{ began, used, n, lives, all int64 }
		keys, lives, totals := map[string]history{}, rows{}, rows{}
		for _, e := range inOrder(events) {
			h := keys[e.key]
			if e.due-h.used >= ttl {
				h = history{began: e.due, lives: h.lives + 1, all: h.all}
			}
			h.used, h.n, h.all = e.due, h.n+1, h.all+1
			keys[e.key] = h
			lives.add(fmt.Sprint(e.key, "/", h.began), map[string]any{"n": h.n})
			totals.add(e.key, map[string]any{"lives": h.lives, "n": h.all})
		}
		expect(t, "lives", output(t, job, "lives").last(), lives.last())
		expect(t, "totals", output(t, job, "totals").last(), totals.last())
		for key, got := range output(t, job, "plain") {
			if len(slices.Compact(slices.Clone(got))) != len(got) {
				t.Errorf("key %s repeats a row: %v", key, got)
			}
		}
	})
}
