package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
)

// timedFile writes the counting pipeline with event time that never becomes idle.
func (r *rig) timedFile(replace ...string) string {
	return r.file(append(replace, "-in}", "-in, time: {disorder: 5s, idle: never}}")...)
}

func timedRecord(start time.Time, partition int32, second int) kafkatest.Record {
	return kafkatest.Record{
		Partition: partition, Key: []byte("k"), Value: fmt.Append(nil, second),
		Time: start.Add(time.Duration(second) * time.Second),
	}
}

// awaitWait waits until the buffer of the count waits for a partition.
func (r *rig) awaitWait(reason jobstatus.WaitReason, partition int32) {
	r.t.Helper()
	r.await(fmt.Sprintf("%s in partition %d", reason, partition), func(s jobstatus.Status) bool {
		for _, o := range s.Operators {
			if o.Operator == "count.order" && o.Wait != nil {
				return o.Wait.Reason == reason && o.Wait.Partition == partition
			}
		}
		return false
	})
}

// shows runs a command and looks for a text in its output.
func shows(t *testing.T, want string, args ...string) {
	t.Helper()
	_, out, errOut := weir(t, args...)
	if !strings.Contains(squeezed(out+errOut), want) {
		t.Errorf("weir %s does not show %q:\n%s%s", strings.Join(args, " "), want, out, errOut)
	}
}

func TestAJobWithEventTimeIsVisible(t *testing.T) { eventTimeIsVisible(t, newRig(t)) }

func eventTimeIsVisible(t *testing.T, r *rig) {
	start := time.Now().UTC().Truncate(time.Second).Add(-time.Hour)
	at := func(second int) string { return timedRecord(start, 0, second).Time.Format(time.RFC3339) }
	file, in := r.timedFile(), r.job+"-in"
	r.kafka.Produce(in, timedRecord(start, 0, 0), timedRecord(start, 0, 60))
	r.start("run", file)
	r.awaitWait(jobstatus.WaitNoRecord, 1)
	txn := r.kafka.Transactional(r.job+"-upstream").Begin().Write(in, timedRecord(start, 1, 30))
	r.awaitWait(jobstatus.WaitTransaction, 1)
	txn.Commit()
	r.awaitWait(jobstatus.WaitData, 1)
	r.await("the first result", func(jobstatus.Status) bool { return len(r.kafka.ReadCommitted(r.job+"-counts")) == 1 })
	address, _ := r.address()
	shows(t, "count.order: Partition 1 of in holds the watermark at "+at(25), "status", "--address", address)
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	shows(t, `"partition":0,"offset":1,"value":"60"}]}`, "state", "get", file, "count.order", "k")
	shows(t, at(55)+" "+at(60), "checkpoint", "inspect", file)
	shows(t, "savepoint s of", "savepoint", "create", file, "s")
	shows(t, at(55)+" "+at(60), "savepoint", "inspect", file, "s")
	shows(t, `"value":"30"}`, "state", "get", file, "count.order", "k", "--savepoint", "s")
	shows(t, `"operator":"count.order","key":"k"`, "state", "dump", file, "--operator", "count")
	shows(t, "count takes over any records", "plan", r.file(), "--against", "savepoint:s")
	_, _, advice := weir(t, "plan", r.file("-in}", "-in, table: true}"), "--against", "savepoint:s")
	if !strings.Contains(advice, "replace in by a copy with a new name") || strings.Contains(advice, "--drop-state") {
		t.Errorf("the advice for a table that would lack its rows: %s", advice)
	}
}

func TestARunningJobLogsLateRecordsWithTheirCause(t *testing.T) {
	r, start := newRig(t), time.Now().Truncate(time.Hour).Add(-time.Hour)
	r.kafka.Produce(r.job+"-in", timedRecord(start, 0, 600), timedRecord(start, 0, 0), timedRecord(start, 1, 600))
	r.start("run", r.file("-in}", "-in, time: {disorder: 5s}, on_late: drop}", "key: key,",
		"key: key, window: {size: 1m},", ", format: int64", ""))
	r.await("the cause in the status and the log", func(s jobstatus.Status) bool {
		explained := slices.ContainsFunc(s.Notices, func(n jobstatus.Notice) bool {
			return n.Cause == "disorder" && n.Warning
		})
		return explained && strings.Contains(r.logged(), "cause=disorder topic="+r.job+"-in partition=0 offset=1")
	})
	if log := r.logged(); !strings.Contains(log, "was late for count, and on_late dropped 1") ||
		!strings.Contains(log, "Set sources.in.time.disorder to 10m") {
		t.Errorf("the log lacks the late record or the remedy:\n%s", log)
	}
}
