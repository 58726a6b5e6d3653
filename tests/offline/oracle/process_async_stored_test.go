package oracle

import (
	"encoding/json"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// TestStoredAsyncCallsContinue restores a checkpoint from an outage with each form of the function. It
// has a pending timer, and a due timer and a record in flight. WEIR_WRITE_ASYNC=testdata/async-N.json
// writes a further file.
func TestStoredAsyncCallsContinue(t *testing.T) {
	var down atomic.Bool
	refused := make(chan struct{}, 100)
	count := func(c *weir.Context[int, int], e weir.Event[int]) error {
		n, _ := c.State()
		switch {
		case down.Load():
			refused <- struct{}{}
			return weir.Retry
		case e.Timer != "":
			c.Emit(-n)
		default:
			c.SetState(n + 1)
			c.Emit(n + 1)
			c.SetTimer("quiet", c.Now().Add(time.Minute))
		}
		return nil
	}

	// start returns a job that has read the input of the checkpoint, but not handled its last record.
	start := func(f weir.Option) *offline.Job {
		job, err := offline.Start(offline.Options{
			Start: wallClock, Groups: 2, Unaligned: true, Retries: true,
			Graph: processCompile(t, processPipeline("format: json", "key: key, process: f"), f),
		})
		must(t, err)
		t.Cleanup(job.Close)
		add := func(key string) {
			_, err := job.Append("a", record.Record{Key: []byte(key), Value: []byte("1"), Timestamp: job.Now().UnixMilli()})
			must(t, err)
		}

		add("due")
		must(t, job.Commit(t.Context()))
		job.Wait(30 * time.Second)
		add("pending")
		add("waiting")
		must(t, job.Commit(t.Context()))
		job.Wait(40 * time.Second)
		add("waiting")
		return job
	}

	if path := os.Getenv("WEIR_WRITE_ASYNC"); path != "" {
		job := start(asyncFunc(t, "f", 2, count))
		down.Store(true)
		settleUntil(t, job, refused, 4)
		must(t, job.Checkpoint(t.Context()))
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
		t.Skip("the file is written")
	}

	text, err := os.ReadFile("testdata/async-1.json")
	must(t, err)
	for form, f := range map[string]weir.Option{
		"ordinary": weir.WithFunc("f", count), "asynchronous": asyncFunc(t, "f", 2, count),
	} {
		var saved offline.Saved
		must(t, json.Unmarshal(text, &saved))
		job := start(f)
		o := job.Options()
		o.Subtasks = 2
		must(t, job.Restore(saved, o))
		must(t, job.Commit(t.Context()))
		want := rows{"due": {"1", "-1"}, "pending": {"1"}, "waiting": {"1", "2"}}
		expect(t, form+", after the restore", output(t, job, "out"), want)

		job.Wait(time.Minute)
		must(t, job.Commit(t.Context()))
		want.add("pending", -1)
		want.add("waiting", -2)
		expect(t, form+", a minute later", output(t, job, "out"), want)
	}
}
