package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/servicetest"
)

// verify runs weir verify, and checks its exit status and the counts of its outputs, such as
// "right 0/0/0" for no missing, extra or different row.
func (r *repairRig) verify(status int, want string, args ...string) (report verification.Report) {
	r.t.Helper()
	reply := r.says("v1", append([]string{"verify", "--output=json"}, args...), status)
	if err := json.Unmarshal(reply, &report); err != nil {
		r.t.Fatal(err)
	}
	var got []string
	for _, o := range report.Outputs {
		got = append(got, fmt.Sprintf("%s %d/%d/%d", o.Verdict, o.Missing, o.Extra, o.Different))
	}
	if strings.Join(got, ", ") != want {
		r.t.Fatalf("got %+v, want %s", report, want)
	}
	return report
}

// followAdvice runs the command that a report prints.
func (r *repairRig) followAdvice(report verification.Report, texts ...string) {
	r.t.Helper()
	r.says("v1", append(strings.Fields(report.RepairCommand)[1:], "--yes"), exitFine, texts...)
}

// awaitStatus waits until weir status prints all texts, except those that begin with "!".
func (r *repairRig) awaitStatus(file string, texts ...string) {
	r.t.Helper()
	r.kafka.Until(fmt.Sprint("a status with ", texts), func(context.Context) error {
		got := squeezed(string(r.says("v1", []string{"status", file}, exitFine)))
		for _, text := range texts {
			if text, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(got, text) == isAbsent {
				return fmt.Errorf("the status is: %s", got)
			}
		}
		return nil
	})
}

// tradeMeanwhile sends orders while work runs on another goroutine.
func (r *repairRig) tradeMeanwhile(work func()) {
	r.t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for {
		select {
		case <-done:
			return
		default:
			r.orderAtRandom(5)
		}
	}
}

func TestVerifyFindsWhatAnEditHasLeftAndItsCommandRepairsThat(t *testing.T) {
	t.Parallel()
	r, before := runSums(t, sumOfAll)
	r.says("v1", []string{"verify", before}, exitFine, "are right for the input that it has read")
	r.order("c", 120)
	r.order("d", 5)
	r.awaitTotals("a=71 b=70 d=5")

	edited := r.script(strings.Replace(sumOfAll, "amount < 100", "amount <> 70", 1))
	r.says("v1", []string{"verify", edited}, exitUnchecked, "the job runs another pipeline")
	finish := r.roll("upgrade", edited)
	r.run(edited)
	finish()

	written := r.resultsOf(r.job)
	r.says("v1", []string{"verify", edited}, exitDiffers,
		`is: {"k":"a","n":71}`, `should be: {"k":"a","n":1}`, "extra: key b", "missing: key c")
	report := r.verify(exitDiffers, "differs 1/1/1", edited)
	if n := r.resultsOf(r.job).writtenSince(written); n > 0 {
		t.Fatalf("weir verify has written %d records", n)
	}
	r.run(edited)
	r.awaitStatus(edited, "weir verify has found wrong rows in topic "+r.job+"-totals")

	r.followAdvice(report)
	r.awaitTotals("a=1 c=120 d=5")
	r.awaitStatus(edited, "were repaired since", "!wrong rows")
	r.verify(exitFine, "right 0/0/0", edited)
	r.awaitStatus(edited, "ago: all results were right")
}

func TestAcknowledgeAcceptsTheDifferencesOfOneVerification(t *testing.T) {
	t.Parallel()
	r, _ := runSums(t, sumOfAll)
	edited := r.script(strings.Replace(sumOfAll, "amount < 100", "amount <> 70", 1))
	finish := r.roll("upgrade", edited)
	r.run(edited)
	finish()
	r.says("v1", []string{"verify", edited}, exitDiffers)

	listed := r.says("v1", []string{"acknowledge", edited}, exitFine, "weir verify has found wrong rows")
	id, _, _ := strings.Cut(strings.TrimPrefix(string(listed), "damage "), ",")
	r.awaitStatus(edited, "run weir acknowledge FILE "+id)
	r.says("v1", []string{"acknowledge", edited, id}, exitFine, "acknowledged "+id, "no unacknowledged damage")
	r.awaitStatus(edited, "differences were accepted in topic", "!wrong rows")

	r.says("v1", []string{"verify", edited}, exitDiffers)
	r.says("v1", []string{"acknowledge", edited, id}, exitFine, "weir verify has found wrong rows")
	r.awaitStatus(edited, "wrong rows", "!"+id)
}

func TestVerifyReportsNoRowThatIsOnItsWay(t *testing.T) {
	t.Parallel()
	r, file := runSums(t, "SET 'weir.checkpoint.alignment' = 'unaligned';"+sumOfAll)
	statuses := make([]int, 3)
	r.tradeMeanwhile(func() {
		for i := range statuses {
			statuses[i] = Run(t.Context(), Program{Version: "v1"}, []string{"verify", file}, t.Output(), t.Output())
		}
	})
	if slices.Max(statuses) != exitFine {
		t.Errorf("got the statuses %v", statuses)
	}
}

func TestVerifyDoesNotMissARowThatCompactionRemovesMeanwhile(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	r.kafka.DeleteTopic(r.job + "-totals")
	r.kafka.CreateExactTopic(r.job+"-totals", 1, "cleanup.policy=compact")
	file := r.script(sumOfAll)
	r.run(file)
	r.order("first", 1) // kfake would otherwise move the start of the log
	r.awaitTotals("first=1")
	r.order("a", 1)
	r.awaitTotals("first=1 a=1")
	r.verify(exitFine, "right 0/0/0", file)

	var printed transcript
	r.printed, r.meanwhile = &printed, func() {
		r.order("a", 1)
		r.awaitTotals("first=1 a=2")
		r.order("b", 1)
		r.awaitTotals("first=1 a=2 b=1")
		r.fake.Compact()
	}
	_, wait := r.background("replaying the history", "verify", file)
	if status := wait(); status != exitUnchecked {
		t.Errorf("got status %d", status)
	}
	printed.want(t, "has written 1 keys")
}

func TestVerifySaysWhatItHasNotChecked(t *testing.T) {
	t.Parallel()
	r, file := runSums(t, sumOfAll+copySales)
	r.verify(exitFine, "right 0/0/0, right 0/0/0", file)
	r.says("v1", []string{"verify", file, "--tables-only"}, exitUsage, "no sink of this pipeline writes a database table")

	r.deleteInput(1)
	r.says("v1", []string{"verify", file, "--allow-unchecked"}, exitFine, "cannot be computed")
	report := r.verify(exitUnchecked, "not_checked 0/0/0, not_checked 0/0/0", file)
	if got := fmt.Sprint(report.Outputs[0].Unchecked); !strings.Contains(got, r.job+"-in") {
		t.Errorf("the reason %s does not name the input", got)
	}
}

// deleteInput deletes the first record of a partition.
func (r *repairRig) deleteInput(partition int32) {
	if err := r.fake.DeleteRecords(r.job+"-in", partition, 1); err != nil {
		r.t.Fatal(err)
	}
}

func TestVerifyFindsTheRecordsOfAnotherProducer(t *testing.T) {
	t.Parallel()
	r, file := runSums(t, sumOfAll)
	own := r.resultsOf(r.job).records[0]
	r.kafka.Produce(r.job+"-totals", kafkatest.Record{Partition: own.Partition, Key: own.Key, Value: []byte(`{"n":0}`)})
	r.followAdvice(r.verify(exitDiffers, "differs 0/0/1", file))
	r.verify(exitFine, "right 0/0/0", file)

	// The printed command must not delete the row of another producer unasked.
	for partition := range int32(3) {
		r.kafka.Produce(r.job+"-totals", kafkatest.Record{Partition: partition, Key: []byte("x"), Value: []byte("{}")})
	}
	report := r.verify(exitDiffers, "differs 0/3/0", file)
	r.says("v1", append(strings.Fields(report.RepairCommand)[1:], "--yes"), exitDecide, "--accept=other-writers")
}

func TestVerifyCallsAFunctionOnlyWithConsent(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	service := httptest.NewServer(servicetest.Service{Func: func(in *servicetest.Invocation) error {
		requests.Add(1)
		var arguments struct{ N int }
		err := json.Unmarshal(in.Value, &arguments)
		in.Results = []servicetest.Result{{Value: arguments.N}}
		return err
	}})
	t.Cleanup(service.Close)
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-plain", 1, "cleanup.policy=compact")
	file := r.script("CREATE FUNCTION f(n INT) RETURNS INT WITH ('url' = '" + service.URL + "');" +
		"CREATE TABLE plain WITH ('topic' = '" + r.job + "-plain') LIKE totals;" +
		strings.Replace(sumOfAll, "SUM(amount)", "SUM(f(amount))", 1) + strings.Replace(sumOfAll, "totals", "plain", 1) +
		strings.Replace(copySales, "k, id", "k, f(amount)", 1))
	r.order("a", 1)
	r.run(file)
	r.awaitTotals("a=1")

	before := requests.Load()
	r.verify(exitUnchecked, "not_checked 0/0/0, right 0/0/0, not_checked 0/0/0", file)
	if requests.Load() != before {
		t.Fatal("the function was called")
	}
	r.verify(exitFine, "right 0/0/0, right 0/0/0, right 0/0/0", file, "--accept=calls")
}
