package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/tests/kafkatest"
)

const (
	// perWindow counts the orders of each key, all of which must lie in one window.
	perWindow = "INSERT INTO totals SELECT k, COUNT(*) FROM " + tumble + " GROUP BY k, window_start, window_end;\n"
	// strictSum fails for a key that is no number.
	strictSum = "INSERT INTO totals SELECT k, SUM(amount) FROM orders WHERE CAST(k AS INT) > 0 GROUP BY k;\n"
)

func newReplayRig(t *testing.T) *repairRig {
	t.Parallel()
	return newFakeRepairRig(t, 1)
}

// scriptWith is script with one replacement in the tables.
func (r *repairRig) scriptWith(statements, old, replacement string) string {
	file := r.script(statements)
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return file
}

func (r *repairRig) withDeadLetters(statements string) string {
	options := fmt.Sprintf("WITH ('weir.on_error' = 'dead_letter', 'weir.dead_letter' = '%s-failed', ", r.job)
	return r.scriptWith(statements, "WITH (", options)
}

func (r *repairRig) awaitDeadLetters(letters int) {
	r.t.Helper()
	r.await("dead letters", func(results) bool { return len(r.kafka.ReadCommitted(r.job+"-failed")) == letters })
}

// redriveAfter waits for a number of dead letters, and redrives them.
func (r *repairRig) redriveAfter(letters int, file string) {
	r.t.Helper()
	r.awaitDeadLetters(letters)
	r.says("v1", []string{"dlq", "redrive", file, "--accept=overwrites,duplicates"}, exitFine)
}

func TestARebuildCountsARedrivenRecordOnce(t *testing.T) {
	r := newReplayRig(t)
	r.kafka.CreateExactTopic(r.job+"-failed", 1)
	strict, lenient := r.withDeadLetters(strictSum), r.withDeadLetters(sumOfAll)
	r.order("10", 7)
	r.order("a", 7)
	r.run(strict)
	r.redriveAfter(1, strict)
	r.awaitDeadLetters(2)
	r.awaitTotals("10=7")

	r.run(lenient)
	r.says("v1", []string{"savepoint", "create", lenient, "between"}, exitFine)
	r.redriveAfter(2, lenient)
	before := r.awaitTotals("10=7 a=7")

	for _, option := range []string{"--from=between", "--in-job", "--in-job=false"} {
		r.says("v1", []string{"rebuild", lenient, "--yes", option}, exitFine)
		if after := r.resultsOf(r.job); after.writtenSince(before) > 0 {
			t.Fatalf("a rebuild with %s has changed the totals to %v", option, after.totals)
		}
	}
}

func TestARebuildBeforeTheJobHasReadACopyNeedsConsent(t *testing.T) {
	r := newReplayRig(t)
	r.kafka.CreateExactTopic(r.job+"-failed", 1)
	strict, lenient := r.withDeadLetters(strictSum), r.withDeadLetters(sumOfAll)
	r.order("a", 7)
	r.run(strict)
	r.awaitDeadLetters(1)
	r.crash()
	r.redriveAfter(1, lenient)
	r.says("v1", []string{"rebuild", lenient, "--dry-run"}, exitDecide, "may count twice")

	r.run(lenient)
	r.awaitTotals("a=7")
	r.says("v1", []string{"rebuild", lenient, "--dry-run"}, exitFine)
}

func TestARedriveDuringOrAfterARebuildNeedsConsent(t *testing.T) {
	r := newReplayRig(t)
	r.kafka.CreateExactTopic(r.job+"-failed", 1)
	strict, lenient := r.withDeadLetters(strictSum), r.withDeadLetters(sumOfAll)
	r.order("a", 7)
	r.run(strict)
	r.awaitDeadLetters(1)

	redrive := []string{"dlq", "redrive", lenient, "--accept=overwrites"}
	finish := r.roll("rebuild", lenient, "--yes")
	r.says("v1", redrive, exitDecide, "may have counted the record")
	r.run(lenient)
	finish()
	r.awaitTotals("a=7")
	r.says("v1", redrive, exitDecide, "may have counted the record")
}

func (r *repairRig) runAndUpgrade(before, after string) {
	r.t.Helper()
	r.run(before)
	r.awaitCommit(before, func(*checkpoint.Manifest) bool { return true })
	finish := r.roll("upgrade", after)
	r.run(after)
	finish()
}

func TestARollbackWithoutUpsertTopicsCountsARedrivenRecordOnce(t *testing.T) {
	r := newReplayRig(t)
	r.kafka.CreateExactTopic(r.job+"-failed", 1)
	good := r.withDeadLetters("INSERT INTO sales SELECT k, amount FROM orders;\n")
	bad := r.withDeadLetters("INSERT INTO sales SELECT k, CAST(k AS INT) FROM orders;\n")
	r.runAndUpgrade(good, bad)
	r.order("a", 1)
	r.redriveAfter(1, bad)
	r.awaitDeadLetters(2)

	finish := r.roll("rollback", good, "--yes")
	r.run(good)
	finish()
	r.order("b", 2)
	r.order("c", 3)
	want := []string{`{"k":"a","n":1}`, `{"k":"b","n":2}`, `{"k":"c","n":3}`}
	r.await("each sale once", func(got results) bool { return slices.Equal(got.sales, want) })
}

// orderAt writes an order to both partitions. Its event time is the given millisecond of a day in
// the past.
func (r *repairRig) orderAt(key string, millis, kafkaMillis int64) {
	const day = 1_700_000_000_000
	value := fmt.Appendf(nil, `{"k":%q,"amount":1,"ms":%d}`, key, day+millis)
	for partition := range int32(2) {
		written := time.UnixMilli(day + kafkaMillis)
		r.kafka.Produce(r.job+"-in", kafkatest.Record{Partition: partition, Value: value, Time: written})
	}
}

func TestARebuildKeepsTheRecordsAfterAFastClock(t *testing.T) {
	r := newReplayRig(t)
	file := r.script(perWindow)
	for i, millis := range []int64{0, 31_000, 2000, 4000, 40_000} {
		r.orderAt(fmt.Sprint(i), millis, millis)
	}
	r.run(file)
	r.await("the last window", func(got results) bool { return got.totals["1"] != "" })

	r.says("v1", []string{"rebuild", file, "--yes"}, exitFine)
	r.awaitTotals("0=2 1=2 2=2 3=2")
}

// orderDelayed writes twelve orders that are 20 seconds behind, and closes their window.
func (r *repairRig) orderDelayed() {
	const written = 100_000
	r.orderAt("punctual", 20_000, written)
	for range 6 {
		r.orderAt("delayed", 0, written)
	}
	r.orderAt("end", written, written)
}

func TestARebuildStopsIfFarMoreRecordsAreLate(t *testing.T) {
	r := newReplayRig(t)
	patient, hasty := r.scriptWith(perWindow, "'1' SECOND", "'30' SECOND"), r.script(perWindow)
	r.orderDelayed()
	r.run(patient)
	r.awaitTotals("punctual=2 delayed=12")

	for _, option := range []string{"--dry-run", "--yes"} {
		r.says("v1", []string{"rebuild", hasty, option}, exitDecide, "dropped 12 records as late", "--accept=late")
	}

	_, wait := r.background("Start the roll", "rebuild", hasty, "--yes", "--in-job")
	r.run(hasty)
	if status := wait(); status != exitDecide {
		t.Fatalf("a rebuild in the job ends with status %d", status)
	}
	r.run(hasty)
	r.says("v1", []string{"rebuild", hasty, "--yes"}, exitDecide, "nothing is corrected", "--accept=late")
	r.awaitTotals("punctual=2 delayed=12")

	r.says("v1", []string{"rebuild", hasty, "--yes", "--accept=late"}, exitFine)
	r.awaitTotals("punctual=2")
}

func TestARebuildMayDropWhatWasLateForTheJob(t *testing.T) {
	r := newReplayRig(t)
	file := r.script(perWindow)
	r.orderDelayed()
	r.run(file)
	r.awaitCommit(file, func(m *checkpoint.Manifest) bool { return m.Written.Lateness.Late == 12 })

	r.run(file)
	r.says("v1", []string{"rebuild", file, "--yes"}, exitFine)
	r.awaitTotals("punctual=2")
}

func TestARollbackWithManyLateRecordsDeletesNoRow(t *testing.T) {
	r := newReplayRig(t)
	patient, hasty := r.scriptWith(perWindow, "'1' SECOND", "'30' SECOND"), r.script(perWindow)
	r.runAndUpgrade(hasty, patient)
	r.orderDelayed()
	r.awaitTotals("punctual=2 delayed=12")

	_, wait := r.background("Start the roll", "rollback", hasty, "--yes")
	r.run(hasty)
	if status := wait(); status != exitDecide {
		t.Errorf("the rollback ends with status %d", status)
	}
	r.awaitTotals("punctual=2 delayed=12")
}
