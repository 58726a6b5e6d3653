package sql

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func startRetimed(t *testing.T, pipeline string, partitions int) *offline.Job {
	o := load(t, "job.yaml", pipeline)
	o.Start, o.Partitions = versionsClock, topology.Partitions{"in": partitions}
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func sendRetimed(t *testing.T, job *offline.Job, partition int32, timestamp, at int64) {
	value := fmt.Appendf(nil, `{"at":%d}`, at)
	_, err := job.Append("in", record.Record{Partition: partition, Timestamp: timestamp, Value: value})
	must(t, err)
	must(t, job.Commit(t.Context()))
}

// The file has a window that is open only because retime holds the watermark back.
func TestAStoredWindowBehindRetimeContinues(t *testing.T) {
	job := startRetimed(t, retimedCounts, 1)
	sendRetimed(t, job, 0, 12_000, 9000)
	if path := os.Getenv("WEIR_WRITE_RETIME"); path != "" {
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}

	text, err := os.ReadFile("testdata/retime-1.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	if !strings.Contains(saved.Blueprint, `"retimes":"at with a wait of 5s"`) {
		t.Fatal("the file does not describe the event time")
	}

	must(t, job.Restore(saved, job.Options()))
	sendRetimed(t, job, 0, 14_000, 9500)
	sendRetimed(t, job, 0, 15_000, 15_000)
	wantCompacted(t, job, "out", map[string]string{"all": `{"n":2}`})
}

func TestRetimeHoldsBackAnIdlePartitionAcrossRestarts(t *testing.T) {
	for _, order := range []string{"always", "on_demand"} {
		job := startRetimed(t, strings.Replace(retimedCounts, "disorder: 0s", "disorder: 0s, order: "+order, 1), 2)

		for _, step := range []struct {
			partition     int32
			timestamp, at int64
			// written counts the results and the late records so far.
			written [2]int
		}{
			{0, 14_999, 9999, [2]int{0, 0}},
			{1, 9000, 9000, [2]int{0, 0}},
			{0, 15_000, 15_000, [2]int{1, 0}},
			{1, 9000, 9000, [2]int{1, 1}},
			{0, 24_999, 24_999, [2]int{1, 1}},
		} {
			sendRetimed(t, job, step.partition, step.timestamp, step.at)
			for range 4 {
				job.Wait(time.Minute)
				must(t, job.Commit(t.Context()))
			}
			must(t, job.Restart(job.Options()))

			if got := [2]int{len(job.Output("out")), len(job.Output("late"))}; got != step.written {
				t.Fatalf("%s: got %v after %v", order, got, step)
			}
		}
		wantCompacted(t, job, "out", map[string]string{"all": `{"n":2}`})
	}
}

// Both times of the pair have the same wait, and reach retime in the same field.
func TestAWindowByAnotherTimeDoesNotContinue(t *testing.T) {
	const script = `SET 'pipeline.name' = 'shop';
		CREATE TABLE a (ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		  WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
		CREATE TABLE counts (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
		CREATE VIEW pairs AS SELECT a.ts AS placed, b.ts AS paid
		  FROM a JOIN a b ON b.ts BETWEEN a.ts - INTERVAL '1' HOUR AND a.ts + INTERVAL '1' HOUR;
		INSERT INTO counts SELECT COUNT(*) FROM pairs WHERE placed <> paid GROUP BY TUMBLE(%s, INTERVAL '1' DAY)`

	job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(script, "placed")))
	must(t, err)
	for second := range 3 {
		commitRecord(t, job, "k", fmt.Sprintf(`{"ts":%d}`, second*1000))
	}

	must(t, job.Restart(load(t, "job.sql", fmt.Sprintf(script, "placed"))))
	err = job.Restart(load(t, "job.sql", fmt.Sprintf(script, "paid")))
	if err == nil || !strings.Contains(err.Error(), "event time") {
		t.Errorf("got %v, want a refusal because of the event time", err)
	}
}
