package oracle

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// inOrderPipeline passes the records of source a on once the watermark has passed them.
func inOrderPipeline(timing string) string {
	return `
sources:
  a: {topic: a, format: json, time: {` + timing + `}, on_error: dead_letter, dead_letter: dead, on_late: drop}
operators:
  pass: {from: a, key: id, deduplicate: {within: 1ms}}
  strict: {from: pass, key: id, window: {size: 1d}, aggregate: {n: count()}} # pass then follows only the watermark
sinks:
  days: {from: strict, topic: days}
  out: {from: pass, topic: out}
`
}

// at returns a record of source a with the event time t, in seconds.
func at(partition int, t int64) event {
	id := fmt.Sprintf("%d@%d", partition, t)
	return event{source: "a", partition: partition, key: id, fields: map[string]any{"id": id, "t": 1000 * t}}
}

// wait moves the clock and commits what the job does then.
func wait(t *testing.T, job *offline.Job, d time.Duration) {
	t.Helper()
	job.SetClock(job.Now().Add(d))
	must(t, job.Commit(t.Context()))
}

func expectKeys(t *testing.T, job *offline.Job, topic string, keys ...string) {
	t.Helper()
	got, want := rows{}, rows{}
	for _, r := range job.Output(topic) {
		got.add(string(r.Key), true)
	}
	for _, key := range keys {
		want.add(key, true)
	}
	expect(t, topic, got, want)
}

func delayedByIdleness(job *offline.Job) (n int64) {
	for i := range job.Plan().Subtasks {
		for _, s := range job.Stats(i).Sources() {
			n += s.Raised
		}
	}
	return n
}

func TestMistakeAPartitionThatIsHeldBackIsDeclaredIdle(t *testing.T) {
	job := start(t, inOrderPipeline("from: t, disorder: 0s, idle: 10s"), 2, topology.Partitions{"a": 2})
	job.Stall("a", 1, true)
	send(t, job, at(0, 100), at(0, 900), at(1, 50))
	wait(t, job, 0)
	wait(t, job, time.Hour)
	expectKeys(t, job, "out")
	job.Stall("a", 1, false)
	send(t, job, at(1, 101))
	wait(t, job, time.Second)
	expectKeys(t, job, "out", "1@50", "0@100")
	if n := delayedByIdleness(job); n != 0 {
		t.Fatalf("idleness has delayed %d records", n)
	}
}

func TestMistakeAQuietPartitionOrSubtaskStopsAllResults(t *testing.T) {
	job := start(t, inOrderPipeline("from: t, disorder: 5s, idle: 10s"), 4, topology.Partitions{"a": 2})
	send(t, job, at(0, 94), at(0, 95), at(0, 100))
	wait(t, job, 0)
	wait(t, job, 10*time.Second-time.Millisecond)
	expectKeys(t, job, "out")
	wait(t, job, time.Millisecond) // partition 1 follows the data: 100 − 5
	expectKeys(t, job, "out", "0@94")
	send(t, job, at(1, 20))
	wait(t, job, time.Second)
	if n := delayedByIdleness(job); n != 1 {
		t.Fatalf("idleness has delayed %d records, want 1", n)
	}
}

func TestFollowClockClosesAQuietTopic(t *testing.T) {
	now := wallClock.Unix()
	for follow, want := range map[string][]string{"data": nil, "clock": {at(0, now).key}} {
		job := start(t, inOrderPipeline("from: t, disorder: 5s, idle: 10s, follow: "+follow), 1, nil)
		send(t, job, at(0, now))
		wait(t, job, 0)
		wait(t, job, 15*time.Second)
		expectKeys(t, job, "out")
		wait(t, job, time.Millisecond)
		expectKeys(t, job, "out", want...)
	}
}

func buffered(job *offline.Job) (bytes int64) {
	for i := range job.Plan().Subtasks {
		for step := range job.Plan().Steps {
			bytes += job.Stats(i).Steps[step].Buffered.Load()
		}
	}
	return bytes
}

func TestMistakeAnIdlePartitionNeverResumesUnderAlignment(t *testing.T) {
	const n = 20_000
	o := offline.Options{
		Graph: compile(t, inOrderPipeline("from: t, disorder: 0s, idle: 10s")), Subtasks: 3,
		Partitions: topology.Partitions{"a": 3},
		Start:      wallClock, ReadAhead: 64 << 10,
	}
	job, err := offline.Start(o)
	must(t, err)
	wait(t, job, time.Minute) // all partitions are idle
	job.Stall("a", 1, true)
	for i := range int64(n) {
		send(t, job, at(0, i), at(1, i))
	}
	wait(t, job, time.Minute)
	if read := job.Stats(int(job.Plan().Sources[0].Owner[0])).RecordsIn.Load(); read == 0 || read > n/4 {
		t.Fatalf("%d of %d records were read ahead of a partition with lag, which buffers %d bytes", read, n, buffered(job))
	}
	job.Stall("a", 1, false)
	wait(t, job, time.Second)
	send(t, job, at(0, n+20), at(1, n+20), at(2, n+19), at(2, n+20))
	wait(t, job, time.Second)
	if got := output(t, job, "out"); len(got) != 2*n+1 || got[at(2, n+19).key] == nil {
		t.Fatalf("%d records have passed, want %d", len(got), 2*n+1)
	}
}

func TestMistakeARestoreForgetsTheWatermark(t *testing.T) {
	job := start(t, strings.Replace(inOrderPipeline("from: t, disorder: 0s, idle: never"), "1ms", "10s", 1), 1, nil)
	again := at(0, 0)
	send(t, job, again, at(0, 100))
	wait(t, job, 0)
	must(t, job.Restart(job.Options()))
	send(t, job, again) // due at 100, like the next one, and not before the record at 100
	wait(t, job, 0)
	expectKeys(t, job, "out", "0@0")
	send(t, job, at(0, 101))
	wait(t, job, 0)
	expectKeys(t, job, "out", "0@0", "0@100", "0@0")
}

func TestAddedPartitionAndSourceStartAtTheWatermarkOfTheJob(t *testing.T) {
	pipeline := func(from string) string {
		return `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s, idle: never}}
` + map[bool]string{true: "  b: {topic: b, format: json, time: {from: t, disorder: 0s, idle: never}}"}[from != "a"] + `
operators:
  seen: {from: ` + from + `, key: '"all"', aggregate: {id: last(id)}}
sinks:
  out: {from: seen, topic: out}
`
	}
	job := start(t, pipeline("a"), 1, nil)
	send(t, job, at(0, 50), at(0, 100))
	wait(t, job, 0)
	o := job.Options()
	o.Graph, o.Partitions, o.Subtasks = compile(t, pipeline("[a, b]")), topology.Partitions{"a": 2}, 2
	must(t, job.Restart(o))
	other := at(0, 1)
	other.source = "b"
	send(t, job, at(1, 2), other)
	job.End()
	wait(t, job, 0)
	want := rows{}
	for _, id := range []string{"0@50", "0@100", "1@2", "0@1"} { // the last three are due at 100
		want.add("all", map[string]any{"id": id})
	}
	expect(t, "out", output(t, job, "out"), want)
}

func expectDeadLetter(t *testing.T, job *offline.Job, text string) {
	t.Helper()
	for _, r := range job.Output("dead") {
		if strings.Contains(string(r.Headers[0].Value), text) {
			return
		}
	}
	t.Fatalf("none of %d dead letters says %q", len(job.Output("dead")), text)
}

func TestMistakeOneFutureTimestampClosesEverything(t *testing.T) {
	job := start(t, inOrderPipeline("from: t, disorder: 0s, idle: never"), 1, nil)
	future := wallClock.Unix() + 3601
	send(t, job, at(0, 100), at(0, future), at(0, 100))
	wait(t, job, 0)
	expectKeys(t, job, "out")
	expectDeadLetter(t, job, "the event time 2030-01-01T01:00:01Z is more than 1h after the record's Kafka timestamp")
}

func TestMistakeAKafkaTimestampOfMinusOneIsATime(t *testing.T) {
	job := start(t, inOrderPipeline("disorder: 0s, idle: never"), 1, nil)
	for _, timestamp := range []int64{-1, wallClock.Add(2 * time.Hour).UnixMilli(), 5} {
		_, err := job.Append("a", record.Record{Value: fmt.Appendf(nil, `{"id":%d}`, timestamp), Timestamp: timestamp})
		must(t, err)
	}
	job.End()
	wait(t, job, 0)
	expectKeys(t, job, "out", "5")
	expectDeadLetter(t, job, "the record has no Kafka timestamp")
	expectDeadLetter(t, job, "after the wall clock")
}

func TestMistakeDeduplicationStateNeverExpires(t *testing.T) {
	for _, timing := range []string{", time: {disorder: 1s}", ""} {
		job := start(t, `
sources:
  a: {topic: a, format: json`+timing+`}
operators:
  unique: {from: a, key: id, deduplicate: {within: 10s}}
sinks:
  out: {from: unique, topic: out}
`, 2, nil)
		most := 0
		for second := range int64(300) {
			send(t, job, at(0, second), at(0, second), at(0, max(second-5, 0)))
			job.SetClock(job.Now().Add(time.Second))
			if second%10 == 9 {
				wait(t, job, 0)
				most = max(most, entriesOfKeys(job, "unique"))
			}
		}
		if passed := len(job.Output("out")); most > 66 || passed < 298 || passed > 300 || timing == "" && passed != 300 {
			t.Fatalf("time%s: the state had up to %d entries, and %d records have passed", timing, most, passed)
		}
	}
}

func TestABarrierPassesWhileManyTimersFire(t *testing.T) {
	testrun.Slow(t)
	const n = 60_000
	job := start(t, strings.Replace(inOrderPipeline("from: t, disorder: 0s, idle: never"), "1ms", "10s", 1), 1, nil)
	for i := range n {
		send(t, job, event{source: "a", fields: map[string]any{"id": i, "t": 0}})
	}
	send(t, job, at(0, 1))
	must(t, job.Settle(t.Context()))
	job.End()
	for range 3 {
		must(t, job.Checkpoint(t.Context()))
	}
	if left := len(job.State()["pass"]); left >= n || left < n/3 {
		t.Fatalf("the third checkpoint has %d entries of %d keys, want one in the middle of their timers", left, n)
	}
	must(t, job.Restart(job.Options()))
	wait(t, job, 0)
	expectNoState(t, job, "pass")
}

func TestAQuietPartitionPausesOnlyTheSourcesThatWaitForIt(t *testing.T) {
	const n = 10_000
	for other, pauses := range map[string]bool{"[a, b]": true, "b": false} {
		job, err := offline.Start(offline.Options{Start: wallClock, ReadAhead: 64 << 10, Graph: compile(t, `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s, idle: never}}
  b: {topic: b, format: json, time: {from: t, disorder: 0s, idle: never}}
operators:
  one: {from: a, key: id, deduplicate: {within: 1ms}}
  other: {from: `+other+`, key: id, deduplicate: {within: 1ms}}
sinks:
  out: {from: [one, other], topic: out}
`)})
		must(t, err)
		for i := range int64(n) {
			send(t, job, at(0, i))
		}
		must(t, job.Settle(t.Context()))
		if read := job.Stats(0).RecordsIn.Load(); (read < n) != pauses {
			t.Errorf("from: %s: %d of %d records were read while b has none", other, read, n)
		}
	}
}
