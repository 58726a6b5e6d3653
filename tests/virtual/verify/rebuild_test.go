package verify

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/virtual/process"
)

// rebuild changes the file, and starts weir rebuild. It returns once that has ended, or waits for the roll.
func (j *job) rebuild(part, with string, flags ...string) *process.Process {
	text, err := os.ReadFile(j.file)
	must(j.t, err)
	must(j.t, os.WriteFile(j.file, []byte(strings.Replace(string(text), part, with, 1)), 0o600))
	command := j.start(append([]string{"rebuild", j.file, "--accept=timing", "--yes"}, flags...)...)
	j.pass(time.Minute)
	return command
}

// A row is due every 700 ms: before, during and after the head start, the pause and the replay.
func TestARebuildSendsEachDelayedRowOnce(t *testing.T) {
	const rows = 180
	for _, flags := range [][]string{nil, {"--in-job"}} {
		t.Run(fmt.Sprint(flags), func(t *testing.T) {
			if flags != nil {
				testrun.Slow(t)
			}
			withJob(t, "job.sql", delayed, func(j *job) {
				j.run()
				for id := range rows {
					j.orderAt(id, time.Duration(id-10)*700*time.Millisecond)
				}
				j.pass(20 * time.Second)
				command := j.rebuild("SELECT id, amount", "SELECT id, amount + 1 AS amount", flags...)
				j.running.Stop()
				time.Sleep(30 * time.Second)
				j.run()
				if status := command.Wait(); status != 0 {
					j.t.Fatalf("got status %d:\n%s%s", status, &command.Stdout, &command.Stderr)
				}
				j.pass(time.Minute)

				copies := make([]int, rows)
				for _, r := range j.kafka.ReadCommitted("sales") {
					var row struct{ ID int }
					must(j.t, json.Unmarshal(r.Value, &row))
					copies[row.ID]++
				}
				for id, n := range copies {
					if n != 1 {
						j.t.Fatalf("row %d is in the topic %d times: %v", id, n, copies)
					}
				}
			})
		})
	}
}

func TestARebuildRefusesAnotherTimeOfADelay(t *testing.T) {
	testrun.Slow(t)
	const script = sales + "SELECT id FROM DELAY((SELECT id, ts + INTERVAL '9' HOUR AS due FROM orders) " +
		"PARTITION BY id, DESCRIPTOR(due));"
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		j.order(1)
		command := j.rebuild("'9' HOUR", "'1' SECOND", "--dry-run")
		if command.Wait() == 0 || !strings.Contains(command.Stderr.String(), "the time of a DELAY") {
			j.t.Errorf("the rebuild is not refused:\n%s%s", &command.Stdout, &command.Stderr)
		}
	})
}

// A replay would hold all rows again, and the job would then send them a second time.
func TestARebuildRefusesADelayFromTheClock(t *testing.T) {
	testrun.Slow(t)
	const script = sales + "SELECT id, amount FROM DELAY((SELECT id, amount, NOW() + INTERVAL '50' SECOND AS due " +
		"FROM orders) PARTITION BY id, DESCRIPTOR(due));"
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		j.order(1)
		command := j.rebuild("id, amount FROM DELAY", "id, amount + 1 AS amount FROM DELAY")
		j.running.Stop()
		if command.Ended() && strings.Contains(command.Stderr.String(), "a time that comes from the clock") {
			return
		}
		j.run()
		j.pass(time.Minute)
		j.t.Errorf("the rebuild is not refused, and the topic has %d records for 2 rows:\n%s%s",
			len(j.kafka.ReadCommitted("sales")), &command.Stdout, &command.Stderr)
	})
}
