package observe

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// t0 is the start of the virtual clock, a full hour.
const t0 = 1_772_359_200_000

// trial is a job whose last operator is op.
type trial struct {
	*offline.Job
	t *testing.T
}

func compileTrial(t *testing.T, sources, operators string) *topology.Graph {
	t.Helper()
	c, err := config.Parse("pipeline.yaml",
		[]byte("version: 1\njob: job\nkafka: {brokers: [127.0.0.1:1]}\ncheckpoint: {store: file:///unused}\n"+
			"sinks: {out: {from: op, topic: out}}\nsources: {"+sources+"}\noperators: {"+operators+"}\n"), nil)
	must(t, err)
	return c.Graph
}

func startTrial(t *testing.T, sources, operators string, o offline.Options) trial {
	t.Helper()
	o.Graph, o.Start = compileTrial(t, sources, operators), time.UnixMilli(t0)
	job, err := offline.Start(o)
	must(t, err)
	return trial{job, t}
}

// send appends a record whose Kafka timestamp is the virtual clock.
func (j trial) send(topic string, partition int32, key, value string, args ...any) {
	j.t.Helper()
	_, err := j.Append(topic, record.Record{
		Partition: partition, Key: []byte(key), Value: fmt.Appendf(nil, value, args...), Timestamp: j.Now().UnixMilli(),
	})
	must(j.t, err)
}

// event sends a record with an event time relative to t0.
func (j trial) event(topic string, partition int32, at time.Duration) {
	j.t.Helper()
	j.send(topic, partition, "k", `{"k":"k","t":%d}`, t0+at.Milliseconds())
}

// pass lets the job work before and after d passes.
func (j trial) pass(d time.Duration) {
	j.t.Helper()
	must(j.t, j.Commit(j.t.Context()))
	j.Wait(d)
	must(j.t, j.Commit(j.t.Context()))
}

// finish runs the job as weir dev does. It must not have run before.
func (j trial) finish() {
	j.t.Helper()
	j.End()
	must(j.t, j.Restart(j.Options()))
	j.pass(time.Second)
}

func (j trial) stats() (all []*task.Stats) {
	for i := range j.Options().Subtasks {
		all = append(all, j.Stats(i))
	}
	return all
}

func (j trial) status() (s jobstatus.Status) {
	FillOperators(&s, j.Plan(), j.stats(), func(string, int32) Backlog { return Backlog{} })
	return s
}

// expect compares the causes that have a text, and their counts. It then looks for each part in the
// texts and the examples.
func (j trial) expect(ended bool, causes string, parts ...string) {
	j.t.Helper()
	s, log := j.status(), NewNoticeLog(nil, j.Plan(), j.stats())
	var got, texts []string
	for _, n := range s.ExplainedNotices(ended) {
		if n.Text != "" {
			line := log.line(n)
			got, texts = append(got, fmt.Sprint(n.Cause, "=", n.Count)),
				append(texts, fmt.Sprint(line.Text, " ", line.Attributes()))
		}
	}
	text := strings.Join(texts, "\n")
	if strings.Join(got, " ") != causes {
		j.t.Errorf("got %q, want %q:\n%s", got, causes, text)
	}
	for _, part := range parts {
		if !strings.Contains(text, part) {
			j.t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func timedSource(name, more string) string {
	return fmt.Sprintf("%[1]s: {topic: %[1]s, format: json, on_late: drop, on_error: drop, time: {from: t, disorder: "+
		"5s, %[2]s}}", name, more)
}

const perMinute = "op: {from: s, key: k, window: {size: 1m}, aggregate: {n: count()}}"

func TestTheRemedyForALateRecordFitsItsCause(t *testing.T) {
	two := offline.Options{Partitions: topology.Partitions{"s": 2}, Subtasks: 2}
	t.Run("disorder", func(t *testing.T) {
		j := startTrial(t, timedSource("s", ""), perMinute, offline.Options{})
		j.event("s", 0, -time.Second)
		j.event("s", 0, -20*time.Second)
		j.pass(time.Second)
		j.expect(false, "") // its window is still open
		j.event("s", 0, -90*time.Second)
		j.pass(time.Second)
		j.expect(false, "late=1 disorder=2", "1 of 3 records was late for op, and on_late dropped 1",
			"sources.s.time.disorder to 1m29s instead of 5s")
	})
	t.Run("lone fast clock", func(t *testing.T) {
		j := startTrial(t, timedSource("s", ""), perMinute, offline.Options{})
		for _, at := range []time.Duration{0, 30 * time.Minute, 0, -2 * time.Second} {
			j.event("s", 0, at)
		}
		j.pass(time.Second)
		j.expect(false, "future_time=1", "raises no watermark", "[topic s partition 0 offset 1]")
	})
	t.Run("fast clock", func(t *testing.T) {
		j := startTrial(t, timedSource("s", ""), perMinute, offline.Options{})
		for _, at := range []time.Duration{29 * time.Minute, 30 * time.Minute, 0, -2 * time.Second} {
			j.event("s", 0, at)
		}
		j.pass(time.Second)
		j.expect(false, "late=2 fast_clock=2", "30m in the future", "sources.s.time.ahead to 5s",
			"[topic s partition 0 offset 1]")
		must(t, j.Restart(j.Options()))
		j.event("s", 0, time.Second)
		j.pass(time.Second)
		j.expect(false, "late=1 fast_clock=1")
	})
	t.Run("disorder beside fast clocks", func(t *testing.T) {
		j := startTrial(t, timedSource("s", ""), perMinute, offline.Options{})
		j.event("s", 0, 29*time.Minute)
		j.event("s", 0, 30*time.Minute)
		j.pass(5 * time.Minute)
		j.event("s", 0, 35*time.Minute)
		_, err := j.Append("s", record.Record{
			Value: fmt.Appendf(nil, `{"k":"k","t":%d}`, t0+32*60_000), Timestamp: t0 + 2*60_000,
		})
		must(t, err)                // fast by the same amount, and three minutes out of order
		j.event("s", 0, -time.Hour) // late with correct clocks too
		j.pass(time.Second)
		j.expect(false, "late=2 disorder=2")
	})
	t.Run("idleness, and then a restart", func(t *testing.T) {
		j := startTrial(t, timedSource("s", "follow: clock"), perMinute, two)
		j.event("s", 1, 0)
		j.pass(10 * time.Minute)
		j.pass(time.Minute)
		j.event("s", 1, time.Second)
		j.pass(time.Second)
		j.expect(false, "late=1 idleness=1", "raise sources.s.time.idle from 10s")
		j.event("s", 1, 2*time.Second)
		must(t, j.Restart(j.Options()))
		j.pass(time.Second)
		j.expect(false, "late=1 restored=1")
	})
	t.Run("added partition", func(t *testing.T) {
		j := startTrial(t, timedSource("s", "idle: never"), perMinute, offline.Options{})
		j.event("s", 0, 0)
		j.pass(time.Second)
		two.Graph = j.Options().Graph
		must(t, j.Restart(two))
		j.event("s", 1, -time.Hour)
		j.event("s", 1, -time.Hour+time.Second)
		j.pass(time.Second)
		j.expect(false, "late=2 added=2", "added partition or source")
	})
}

func TestATableChangeAfterIdlenessIsReportedIfAJoinReadsItByTime(t *testing.T) {
	const table = "rates: {topic: rates, format: json, table: true, time: {from: t, disorder: 2s, follow: clock}}, "
	for at, causes := range map[string]string{"as_of": "idleness=1", "latest": ""} {
		j := startTrial(t, table+timedSource("s", "follow: clock"),
			"j: {from: s, key: k, join: {with: rates, at: "+at+
				"}}, op: {from: j, key: key, window: {size: 1m}, aggregate: {n: count()}}", offline.Options{})
		j.event("rates", 0, -time.Hour)
		j.event("s", 0, 0)
		j.pass(time.Minute)
		j.pass(time.Minute)
		j.event("rates", 0, time.Second)
		j.pass(time.Second)
		if causes == "" {
			j.expect(false, "")
		} else {
			j.expect(false, causes, "1 change of the table rates", "sources.rates.time.idle")
		}
	}
}

func TestTheShareOfLateRecordsIgnoresPreAggregation(t *testing.T) {
	j := startTrial(t, timedSource("s", ""), perMinute,
		offline.Options{Partitions: topology.Partitions{"s": 2}, Subtasks: 2})
	for i := range 2000 {
		j.event("s", int32(i%2), -time.Duration(i/1900)*time.Hour)
	}
	j.pass(time.Second)
	j.expect(false, "late=100 disorder=100", "100 of 2000 records were late for op")
}

func TestRecordsThatAreTooFarBehindForDeduplicate(t *testing.T) {
	const hours = `{"k":0,"t":36000000} {"k":1,"t":0} {"k":1,"t":3600000} {"k":1,"t":7200000}`
	for _, order := range []string{"event_time", "arrival"} {
		for _, c := range []struct{ values, causes, says string }{
			{hours, "delayed_dropped=2 delayed_passed=1 disorder=3", "op dropped 2 records that came out of order"},
			{`{"k":1,"t":0} {"k":0,"t":36000000} {"k":1,"t":0}`, "delayed_passed=1 disorder=1", "Set sources.s.time.disorder"},
			{`{"k":1,"t":0} {"k":0,"t":300000} {"k":1,"t":0} {"k":2,"t":0}`, "", ""},
		} {
			t.Run(order+" "+c.values, func(t *testing.T) {
				operator := "op: {from: s, key: k, deduplicate: {within: 10m}, order: " + order + "}"
				j := startTrial(t, timedSource("s", ""), operator, offline.Options{})
				for value := range strings.FieldsSeq(c.values) {
					j.send("s", 0, "k", "%s", value)
				}
				j.finish()
				j.expect(true, c.causes, c.says)
			})
		}
	}
}

func TestLikelyMistakesInRecords(t *testing.T) {
	const plain = "s: {topic: s, format: json, on_error: drop}"
	const best, unique = "op: {from: s, key: 1, top: {n: 9, by: [v desc]}}",
		"op: {from: s, key: '[a, b]', deduplicate: {within: 1h}}"
	for _, c := range []struct{ source, operator, values, causes, says string }{
		{
			timedSource("s", ""), perMinute, `{"k":1,"t":1772359200} {"k":1,"t":1772359230}`, "time_in_1970=2",
			"with unit: s it is about 2026-03-01T10:00:00Z",
		},
		{timedSource("s", "unit: us"), perMinute, `{"k":1,"t":1772359200000}`, "time_in_1970=1", "with unit: ms"},
		{timedSource("s", "unit: ns"), perMinute, `{"k":1,"t":1772359200}`, "time_in_1970=1", "sources.s.time.unit"},
		{timedSource("s", "unit: s"), perMinute, `{"k":1,"t":1772359200}`, "", ""},
		{timedSource("s", ""), perMinute, `{"k":1,"t":0} {"k":1,"t":60000} {"k":1,"t":86400000}`, "", ""},
		{plain, "op: {from: s, map: {b: a + 1}}", `{"a":1} {"a":"x"} no`, "dropped=2", "offset 1 example"},
		{
			"s: {topic: s, format: json, on_error: dead_letter, dead_letter: dead}", "op: {from: s, filter: a > 1}",
			`no`, "dead_letter=1", "",
		},
		{plain, unique, `{"a":1} {"a":1,"b":2} {"b":"\""}`, "null_key_part=2", "the key [1,null]"},
		{plain, unique, `{"a":"null","b":"\"null"}`, "", ""},
		{plain, best, `{"v":"10"} {"v":"11"} {"v":"9"} {"v":"8"}`, "ranked_as_text=1", `v yields the strings "10" and "9"`},
		{plain, best, `{"v":"-1"} {"v":"-2"}`, "ranked_as_text=1", ""},
		{plain, best, `{"v":"09.5"} {"v":"10"} {"v":9} {"v":100}`, "", ""},
		{plain, best, `{"v":"2026-01-31"} {"v":"9"} {"v":"10"}`, "", ""},
		{plain, "op: {from: s, key: 1, aggregate: {m: max(v)}}", `{"v":"9.5"} {"v":"10.0"}`, "ranked_as_text=1", ""},
		{plain, "op: {from: s, key: 1, aggregate: {m: last(v)}}", `{"v":"9.5"} {"v":"10.0"}`, "", ""},
	} {
		t.Run(c.values, func(t *testing.T) {
			j := startTrial(t, c.source, c.operator, offline.Options{})
			for value := range strings.FieldsSeq(c.values) {
				j.send("s", 0, "k", "%s", value)
			}
			j.finish()
			j.expect(true, c.causes, c.says)
		})
	}
}

// TestWhatIsCutIsTheInputLessTheOutput compares the counts with the lists that the job has emitted.
func TestWhatIsCutIsTheInputLessTheOutput(t *testing.T) {
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 1))
		window := []string{", window: {size: 1m}", ", window: {gap: 5s}", ""}[seed%3]
		j := startTrial(t, timedSource("s", ""), "op: {from: s, key: k, top: {n: 3, by: [v]}"+window+"}",
			offline.Options{Partitions: topology.Partitions{"s": 3}, Subtasks: 1 + int(seed/2%3)})
		const records = 300
		for i := range records {
			j.send("s", random.Int32N(3), "k", `{"k":%d,"v":%d,"t":%d}`, random.IntN(4), random.IntN(50), t0-300_000+i*1000)
		}
		j.finish()
		lists, listed := map[string]int{}, 0
		for _, r := range j.Output("out") {
			var row struct {
				Start int64 `json:"window_start"`
				Top   []any
			}
			must(t, json.Unmarshal(r.Value, &row))
			lists[fmt.Sprintf("%s %d", r.Key, row.Start)] = len(row.Top)
		}
		for _, n := range lists {
			listed += n
		}
		j.expect(true, fmt.Sprint("top_cut=", records-listed))
	}
}

func TestHoppingWindowsCountWhatTheirMergeCuts(t *testing.T) {
	j := startTrial(t, timedSource("s", ""), "op: {from: s, key: k, window: {size: 2m, every: 1m}, top: {n: 3, by: [t]}}",
		offline.Options{})
	for _, seconds := range []int{-70, -65, -10, -5} {
		j.event("s", 0, time.Duration(seconds)*time.Second)
	}
	j.finish()
	j.expect(true, "top_cut=1")
}

const streamAndTable = "s: {topic: s, format: json}, t: {topic: t, format: json, table: true}"

func TestALookupThatNeverMatchesShowsAKeyOfEachSide(t *testing.T) {
	for kind, cause := range map[string]string{"inner": "unmatched", "left": "unmatched_kept"} {
		j := startTrial(t, streamAndTable, "op: {from: s, key: c, join: {with: t, type: "+kind+"}}",
			offline.Options{Subtasks: 3})
		j.send("t", 0, `"secret"`, "{}")
		for i := range 100 {
			j.send("s", 0, "k", `{"c":"secret"}`)
			if i == 98 {
				j.pass(time.Second)
				j.expect(false, cause+"=99")
				j.expect(true, cause+"=99 left_before_match=99")
			}
		}
		j.pass(time.Second)
		j.expect(false, cause+"=100 left_before_match=100", `the left key "secret" and the right key "\"secret\""`)
		s := j.status()
		s.Notices = s.ExplainedNotices(false)
		if text, _ := json.Marshal(s); strings.Contains(string(text), "secret") {
			t.Errorf("the status quotes a key: %s", text)
		}
		j.send("t", 0, "other", "{}")
		j.pass(time.Second)
		j.send("s", 0, "k", `{"c":"other"}`)
		j.pass(time.Second)
		j.expect(true, cause+"=100")
	}
}

func TestOtherJoinsReportWhatHasNoMatch(t *testing.T) {
	streams := timedSource("s", "") + ", " + timedSource("t", "")
	const tables, within = "s: {topic: s, format: json, table: true}, t: {topic: t, format: json, table: true}",
		"key: key, between: [0s, 1s]"
	for _, c := range []struct{ sources, join, left, right, causes string }{
		{streams, within, "a b c", "a d", "unmatched=3"},
		{streams, within + ", type: left", "a b c", "a d", "unmatched=1 unmatched_kept=2"},
		{streams, within + ", type: full", "a b c", "a d", "unmatched_kept=3"},
		{streams, within, "a b", "c", "unmatched=3 left_before_match=2"},
		{tables, "type: left", "a b", "c", "left_before_match=2"},
		{tables, "type: inner", "a b", "b", ""},
	} {
		j := startTrial(t, c.sources, "op: {from: s, key: key, join: {with: t, "+c.join+"}}", offline.Options{Subtasks: 2})
		for topic, keys := range map[string]string{"s": c.left, "t": c.right} {
			for key := range strings.FieldsSeq(keys) {
				j.send(topic, 0, key, `{"t":%d}`, t0)
			}
		}
		j.finish()
		j.expect(true, c.causes)
	}
}

func TestAJoinWithoutAMatchCountsTheRowsOfItsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("f.csv", []byte("id\nx\ny\n"), 0o600))
	j := startTrial(t, "s: {topic: s, format: json}, f: {file: f.csv, key: id}",
		"op: {from: s, key: key, join: {with: f}}",
		offline.Options{Subtasks: 2})
	j.send("s", 0, "a", "{}")
	j.finish()
	j.expect(true, "unmatched=1 left_before_match=1", "2 right records", `the right key "x"`)
}

func TestNoticesAreLoggedAtABoundedRate(t *testing.T) {
	j := startTrial(t, timedSource("s", "idle: never"), perMinute, offline.Options{})
	var out strings.Builder
	log := NewNoticeLog(slog.New(slog.NewTextHandler(&out, nil)), j.Plan(), j.stats())
	observe := func(seconds int, each func(), late, disorder int) {
		t.Helper()
		out.Reset()
		for range seconds {
			each()
			j.pass(time.Second)
			log.Observe(j.Now(), j.status)
		}
		if text := out.String(); strings.Count(text, "cause=late ") != late ||
			strings.Count(text, "cause=disorder ") != disorder ||
			strings.Count(text, "level=WARN") != late+disorder {
			t.Errorf("want %d and %d lines:\n%s", late, disorder, text)
		}
	}
	j.event("s", 0, -time.Second)
	observe(150, func() { j.event("s", 0, -time.Hour) }, 3, 3)
	if !strings.Contains(out.String(), "121 of 122 records") || !strings.Contains(out.String(), "offset=62 ") {
		t.Errorf("the last line lacks the total or a new example:\n%s", &out)
	}
	observe(150, func() {}, 1, 1)
	observe(150, func() { j.event("s", 0, -20*time.Second) }, 0, 0) // within the open window
	observe(2, func() { j.event("s", 0, -time.Hour) }, 1, 1)
	log.Flush(j.Now(), j.status())
	if strings.Count(out.String(), "cause=late ") != 2 {
		t.Errorf("the end of the attempt has not logged the rest:\n%s", &out)
	}
}
