package oracle

import (
	"encoding/json"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/servicetest"
)

// TestStoredCallsContinue restores a checkpoint from an outage. It has state with a TTL, a pending timer,
// and a due timer and a record in flight. WEIR_WRITE_CALLS=testdata/calls-N.json writes a further file.
func TestStoredCallsContinue(t *testing.T) {
	var down atomic.Bool
	requests := make(chan struct{}, 100)
	verb := serve(t, servicetest.Service{Func: countUntilQuiet,
		Intercept: func(w http.ResponseWriter, _ *http.Request, _ *servicetest.Call) bool {
			if down.Load() {
				requests <- struct{}{}
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			return down.Load()
		}}, ", lanes: 1")
	o := offline.Options{Start: wallClock, Groups: 2, Unaligned: true, Retries: true, Graph: compile(t, `
sources:
  a: {topic: a, format: json}
operators:
  p: {from: a, key: key, `+verb+`, branches: quiet, ttl: 1h, ttl_time: processing}
sinks:
  out: {from: [p, p.quiet], topic: out}
`)}
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()
	add := func(key string, wait time.Duration) {
		_, err := job.Append("a", record.Record{Key: []byte(key), Value: []byte("1"), Timestamp: job.Now().UnixMilli()})
		must(t, err)
		if !down.Load() {
			must(t, job.Commit(t.Context()))
		}
		job.Wait(wait)
	}
	add("due", 30*time.Second)
	add("pending", 0)
	add("waiting", 40*time.Second)
	down.Store(true)
	add("waiting", 0)
	if path := os.Getenv("WEIR_WRITE_CALLS"); path != "" {
		settleUntil(t, job, requests, 2)
		must(t, job.Checkpoint(t.Context()))
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	down.Store(false)

	text, err := os.ReadFile("testdata/calls-1.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	o.Subtasks = 2
	must(t, job.Restore(saved, o))
	must(t, job.Commit(t.Context()))
	want := rows{
		"due": {`{"id":"a/0/0","n":0}`, "1"}, "pending": {`{"id":"a/0/1","n":0}`},
		"waiting": {`{"id":"a/0/2","n":0}`, `{"id":"a/0/3","n":1}`},
	}
	expect(t, "after the restore", output(t, job, "out"), want)
	job.Wait(time.Minute)
	must(t, job.Commit(t.Context()))
	want.add("pending", 1)
	want.add("waiting", 2)
	expect(t, "a minute later", output(t, job, "out"), want)
}
