package waiting

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// These tests edit, rebuild and stop a job while records wait for its slow Go function.

// A graceful stop leaves records waiting for a slow function, so the remedy must ask for more.
func TestTheRemedyOfARefusedEditWorksForASlowFunction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n = 200
		before := posting("", "  each: {from: asks, flat_map: list}\n  posted: {from: each, process: post}")
		after := posting("", "  each: {from: asks, flat_map: list}\n  posted: {from: each, map: {id: id}}")
		j := newSlowJob(t, "job.yaml", before)
		j.ask(oneList(n)...)
		j.start()
		j.awaitRecords("answers", 1)
		j.stop()

		j.load("job.yaml", after)
		const remedy = "start the previous pipeline, let it catch up, shut it down gracefully"
		if err := j.wantRefusal(""); !strings.Contains(err.Error(), remedy) {
			t.Fatalf("the refusal lacks %q: %v", remedy, err)
		}

		j.load("job.yaml", before)
		j.start()
		j.awaitRecords("answers", n)
		j.stop()
		j.load("job.yaml", after)
		must(t, j.plan())
		j.start()
		j.await("a commit", func(s jobstatus.Status) bool { return s.Checkpoints.Committed != nil })
		j.wantPosts(n, 1)
	})
}

// largeRows turns each list of askLists into that many rows of 16 KiB.
const largeRows = `  lists: {from: asks, key: n, deduplicate: {within: 24h}}
  rows: {from: lists, flat_map: "map(list, ({id: # + n * 100, note: note}))"}
`

// askLists writes the input for the given number of largeRows, which must be a multiple of 100.
func (j slowJob) askLists(rows int) {
	ids := make([]int, 100)
	for id := range ids {
		ids[id] = id
	}
	list, err := json.Marshal(ids)
	must(j.t, err)

	var lists []string
	for n := range rows / len(ids) {
		lists = append(lists, fmt.Sprintf(`{"n":%d,"list":%s,"note":"%16384s"}`, n, list, ""))
	}
	j.ask(lists...)
}

// rebuiltRows is more than an aligned barrier can store.
const rebuiltRows = 3000

// rebuildSlowly runs a job over rebuiltRows, stops it and adds the given sinks. It then runs weir
// rebuild with a slow function, and returns its status and what it has printed.
func rebuildSlowly(t *testing.T, sinks string, flags ...string) (status int, stdout, stderr string) {
	pipeline := posting("", largeRows+"  posted: {from: rows, key: id, process: post}")
	j := newSlowJob(t, "job.yaml", pipeline)
	j.delay.Store(0)
	j.askLists(rebuiltRows)
	// Later duplicates move the watermark, so that the replay leaves no list waiting for it.
	time.Sleep(time.Minute)
	for p := range int32(partitions) {
		j.kafka.Produce("asks", kafkatest.Record{Partition: p, Value: []byte(`{"n":0}`)})
	}
	j.start()
	j.wantPosts(rebuiltRows, rebuiltRows)

	j.delay.Store(int64(callTime / 10))
	j.load("job.yaml", pipeline+sinks)
	args := append([]string{"rebuild", filepath.Join(j.dir, "job.yaml"), "--accept=timing,unfinished"}, flags...)
	var out, log strings.Builder
	program := cli.Program{Verbs: j.verbs, Network: virtual.NetworkOf(t), Signals: make(chan os.Signal)}
	status = cli.Run(t.Context(), program, args, &out, &log)
	return status, out.String(), log.String()
}

// The job is stopped, so the command ends once it has replayed the history and made its request.
func TestAReplayBesideTheJobGetsPastASlowFunction(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		status, stdout, stderr := rebuildSlowly(t, "", "--yes", "--timeout=1ms")
		if !strings.Contains(stdout+stderr, "storing the state") {
			t.Errorf("status %d: %s%s", status, stdout, stderr)
		}
	})
}

// A replay that had to continue from an earlier checkpoint would count some results twice.
func TestADryRunCountsEachResultOfASlowFunctionOnce(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const newSink = "  copies: {from: posted, topic: copies}\n"
		status, stdout, stderr := rebuildSlowly(t, newSink, "--dry-run", "--output=json")
		if status != 0 {
			t.Fatalf("status %d: %s", status, stderr)
		}

		var result struct {
			Differences []struct {
				Topic string
				Added int
			}
		}
		must(t, json.Unmarshal([]byte(stdout), &result))
		if got, want := fmt.Sprint(result.Differences), fmt.Sprintf("[{copies %d}]", rebuiltRows); got != want {
			t.Errorf("the differences are %s, want %s", got, want)
		}
	})
}

// The last barrier is queued behind more records than even a stop may store.
func TestAStopThatCannotStoreTheWaitingRecordsLosesNone(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const rows = 20_000
		j := newSlowJob(t, "job.yaml", posting("", largeRows+`  posted: {from: rows, key: "id - id", process: post}`))
		j.settings.Checkpoint.Interval = time.Minute
		j.askLists(rows)
		j.start()
		j.await("a call", func(jobstatus.Status) bool { return j.calls.Load() > 0 })
		if err := j.running.Stop(); err == nil || j.inFlight() > 0 {
			t.Fatalf("the stop has stored %d records, and returned: %v", j.inFlight(), err)
		}

		j.settings.Checkpoint.Interval = time.Second
		j.delay.Store(0)
		j.start()
		j.wantPosts(rows, rows)
	})
}
