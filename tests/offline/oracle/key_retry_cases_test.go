package oracle

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

var retrySources = []string{"format: json", "format: json, time: {from: timestamp, disorder: 0s, idle: never}"}

func retryStart(t *testing.T, source, operator string, f weir.Option) *offline.Job {
	t.Helper()
	graph := processCompile(t, processPipeline(source, "key: key, "+operator), f)
	job, err := offline.Start(offline.Options{Graph: graph, Start: wallClock, Groups: 4, Retries: true, Unaligned: true})
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

// retrySend appends a record, and adds the result that forBothVerbs describes to want.
func retrySend(t *testing.T, job *offline.Job, want rows, key, value string) {
	t.Helper()
	offset, err := job.Append("a", record.Record{Key: []byte(key), Value: []byte(value), Timestamp: job.Now().UnixMilli()})
	must(t, err)
	want.add(key, fmt.Sprintf("%d a/0/%d %s", len(want[key]), offset, value))
}

func TestAKeyThatFailsForTenMinutesDelaysNoOther(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		for _, source := range retrySources {
			var second, failures atomic.Int64
			verb, f := numbering(func(e try) bool { return e.key == "stuck" && second.Load() < 600 && failures.Add(1) > 0 })
			job := retryStart(t, source, verb+", retry: {after: [10s, 1m, 10m]}", f)

			want := rows{}
			for ; second.Load() <= 700; second.Add(10) {
				for _, key := range []string{"ann", "stuck", "bob"} {
					retrySend(t, job, want, key, "1")
				}
				job.Wait(time.Millisecond)
				retrySend(t, job, rows{}, "watermark", "1")
				must(t, job.Commit(t.Context()))

				got, due := output(t, job, "out"), rows{"ann": want["ann"], "bob": want["bob"]}
				delete(got, "watermark")
				if second.Load() >= 670 {
					due = want
				} else if r := retriesOf(job); r.Keys != 1 || int(r.Events) != len(want["stuck"]) {
					t.Fatalf("the status is %+v with %d waiting events", r, len(want["stuck"]))
				}
				expect(t, fmt.Sprint("at second ", second.Load()), got, due)

				if second.Load() == 300 {
					o := job.Options()
					o.Subtasks, o.Groups = 3, 7
					must(t, job.Restart(o))
				}
				job.Wait(10*time.Second - time.Millisecond)
			}
			if failures.Load() != 3 {
				t.Errorf("%d tries have failed, want those at 0 s, 10 s and 70 s", failures.Load())
			}
		}
	})
}

func TestARetryDoesNotWaitForATickOfTheSourceClock(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		verb, f := numbering(func(e try) bool { return e.tries < 3 })
		job := retryStart(t, retrySources[1], verb+", retry: {after: [10ms, 10ms, 10ms]}", f)
		want := rows{}
		retrySend(t, job, want, "stuck", "1")
		job.End()
		must(t, job.Commit(t.Context()))

		must(t, job.Elapse(t.Context(), 35*time.Millisecond))
		must(t, job.Commit(t.Context()))
		expect(t, "results", output(t, job, "out"), want)
	})
}

func TestTheLimitOfWaitingEventsIsBackpressure(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		for _, source := range retrySources {
			verb, f := numbering(func(e try) bool { return e.id == "a/0/0" && e.tries < 2 })
			job := retryStart(t, source, verb+", retry: {after: [1m, 1m], max_waiting: 3}", f)
			want := rows{}
			for range 8 {
				retrySend(t, job, want, "stuck", "1")
				job.Wait(time.Millisecond)
				settleOrFill(t, job)
			}

			must(t, job.Checkpoint(t.Context()))
			must(t, job.Restart(job.Options()))
			if r := retriesOf(job); !r.Full || r.Events != 3 {
				t.Fatalf("the status is %+v, want 3 events and a full operator", r)
			}

			job.End()
			outlastRetries(t, job, func() {})
			must(t, job.Commit(t.Context()))
			expect(t, "results", output(t, job, "out"), want)
		}
	})
}

// TestStoredRetriesContinue restores a key whose wall-clock timer waits between two records, and a key
// whose timer has failed. WEIR_WRITE_RETRIES=N writes the files of form N.
func TestStoredRetriesContinue(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		verb, f := numbering(func(e try) bool { return e.tries == 0 && (string(e.value) == "1" || e.timer != "") })
		job := retryStart(t, "format: json", verb+", retry: {after: 1m}", f)
		want := rows{}
		retrySend(t, job, want, "ann", `"timer"`)
		retrySend(t, job, want, "bob", `"timer"`)
		retrySend(t, job, want, "ann", "1")
		must(t, job.Commit(t.Context()))

		job.Wait(5 * time.Second)
		must(t, job.Commit(t.Context()))
		want.add("ann", "2 ring ")
		want.add("bob", "1 ring ")
		retrySend(t, job, want, "ann", "2")
		retrySend(t, job, want, "bob", "2")
		must(t, job.Commit(t.Context()))

		prefix := "testdata/retries-" + path.Base(t.Name())
		if form := os.Getenv("WEIR_WRITE_RETRIES"); form != "" {
			saved, err := job.Save()
			must(t, err)
			text, err := json.Marshal(saved)
			must(t, err)
			must(t, os.WriteFile(prefix+"-"+form+".json", append(text, '\n'), 0o600))
		}

		text, err := os.ReadFile(prefix + "-2.json")
		must(t, err)
		var saved offline.Saved
		must(t, json.Unmarshal(text, &saved))
		must(t, job.Restore(saved, job.Options()))
		must(t, job.Commit(t.Context()))
		expect(t, "during the pause", output(t, job, "out"), rows{"ann": want["ann"][:1], "bob": want["bob"][:1]})

		must(t, job.Finish(t.Context()))
		expect(t, "at the end", output(t, job, "out"), want)
	})
}

func TestEditsOfAPipelineWithRetries(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		verb, f := numbering(func(e try) bool { return e.id == "a/0/1" && e.tries == 0 })
		pipeline := func(columns, retry string) string {
			return `
sources:
  a: {topic: a, format: json}
operators:
  m: {from: a, map: {` + columns + `}}
  p: {from: m, key: key, ` + verb + retry + `}
sinks:
  out: {from: p, topic: out}
`
		}
		job := processStart(t, pipeline("x: x", ""), f)
		t.Cleanup(job.Close)
		edit := func(columns, retry string) error {
			return job.Restart(offline.Options{Graph: processCompile(t, pipeline(columns, retry), f), AcceptNulls: true})
		}

		processSend(t, job, `{"x":0}`)
		must(t, edit("x: x", ", retry: {after: 1h}"))
		processSend(t, job, `{"x":1}`)
		if err := edit("x: x", ""); err == nil || !strings.Contains(err.Error(), "events still wait for a retry") {
			t.Fatalf("removing retry while an event waits: %v", err)
		}

		must(t, edit("w: x, x: x", ", retry: {after: 1s}"))
		job.Wait(time.Second)
		processSend(t, job)
		must(t, edit("w: x, x: x", ""))
		processSend(t, job, `{"x":2}`)

		want := rows{}
		want.add("k", `0 a/0/0 {"x":0}`)
		want.add("k", `1 a/0/1 {"w":null,"x":1}`)
		want.add("k", `2 a/0/2 {"w":2,"x":2}`)
		expect(t, "results", output(t, job, "out"), want)
	})
}

func TestRetryMistakes(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		verb, f := numbering(func(try) bool { return true })
		for options, want := range map[string]string{
			"retry: {after: 1s}":                           "requires key",
			"key: key, retry: {}":                          "after",
			"key: key, retry: {after: []}":                 "after",
			"key: key, retry: {after: [1s, 0s]}":           `"0s" is not a duration`,
			"key: key, retry: {after: 1s, max_waiting: 0}": "from 1 to 1000000",
		} {
			_, err := processParse(t, processPipeline("format: json", verb+", "+options), f)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", options, err, want)
			}
		}

		// Without a schedule the whole operator waits, which this job refuses. No event is dropped.
		for options, want := range map[string]string{
			"on_error: drop":                     "retry",
			"key: key, on_error: drop":           "retry",
			"key: key, retry: {after: [1h, 1d]}": "the event has failed 3 tries: the key is locked",
		} {
			job := processStart(t, processPipeline("format: json", verb+", "+options), f)
			t.Cleanup(job.Close)
			retrySend(t, job, rows{}, "k", "1")
			if err := job.Finish(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", options, err, want)
			}
		}
	})
}
