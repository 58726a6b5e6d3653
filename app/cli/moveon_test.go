package cli

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
)

const moveOn = "weir: to continue anyway: weir "

// decides waits for the process to end with status 3 and a text, and returns the arguments of the
// command that it prints.
func (r *rig) decides(text string) []string {
	r.t.Helper()
	status := r.ended(30 * time.Second)
	log := strings.TrimSpace(r.logged())
	_, command, printed := strings.Cut(log[strings.LastIndex(log, "\n")+1:], moveOn)
	if status != exitDecide || !strings.Contains(log, text) || !printed {
		r.t.Fatalf("status %d, want 3, %q and a command\n%s", status, text, log)
	}
	return strings.Fields(command)
}

// goesOn runs the command that was printed, and waits until new input is copied. It returns how
// many of all copies there are.
func (r *rig) goesOn(command []string) int {
	r.t.Helper()
	r.start(command...)
	r.running()
	before := r.produced
	r.produce(10)
	copies := r.copied(before, r.produced)
	if err := r.instance.Stop(20 * time.Second); err != nil {
		r.t.Error(err)
	}
	return copies
}

// copied waits until each record from one number up to another is copied once, and returns how many
// copies there are of all.
func (r *rig) copied(from, to int) int {
	r.t.Helper()
	n := 0
	r.awaitValues(from, to, func(all int) { n = all })
	return n
}

func (r *rig) recreate(topic string) {
	r.t.Helper()
	r.kafka.DeleteTopic(r.job + "-" + topic)
	r.kafka.CreateExactTopic(r.job+"-"+topic, 2)
}

// ranOnce is a rig whose job has copied 100 records, and was stopped.
func ranOnce(t *testing.T) (*rig, string) {
	t.Helper()
	r := newRig(t)
	file := r.file()
	r.produce(100)
	r.start("run", file)
	r.awaitCopies()
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	return r, file
}

// TestThePrintedCommandMovesOn runs into each loss that only an operator may accept, and then the
// very command that the job prints.
func TestThePrintedCommandMovesOn(t *testing.T) {
	for name, c := range map[string]struct {
		lose func(*rig) (text string)
		// copies is the expected final count: 100 earlier copies and 10 new ones, adjusted for the
		// loss.
		copies int
	}{
		"input recreated": {func(r *rig) string { r.recreate("in"); return "was deleted and created again" }, 110},
		"input removed up to the end": {func(r *rig) string {
			r.produce(50)
			for p := range int32(2) {
				r.deleteRecords(r.job+"-in", p, 60)
			}
			return "records 50 to 59 are gone"
		}, 100 + 30 + 10},
		"input renamed": {func(r *rig) string {
			r.kafka.CreateExactTopic(r.job+"-other", 2)
			r.kafka.Produce(r.job+"-other", kafkatest.Record{Key: []byte("k"), Value: []byte("other")})
			r.file(r.job+"-in", r.job+"-other")
			r.input = "other"
			return "but the source now reads topic " + r.job + "-other"
		}, 111},
		"operator renamed": {func(r *rig) string {
			r.file("  count: {", "  counted: {", "{from: count,", "{from: counted,")
			return "count: dropped, it was removed from the pipeline"
		}, 110},
		"aggregate changed": {func(r *rig) string {
			r.file("count: count()", "count: count_distinct(key)")
			return "count.count: incompatible, it was count() and is now count_distinct(key)"
		}, 110},
		"output recreated": {func(r *rig) string { r.recreate("copies"); return "its earlier results are lost" }, 10},
		"ledger recreated": {func(r *rig) string {
			r.kafka.DeleteTopic(r.job + "-weir-ledger")
			return "it is no longer known which checkpoints are committed"
		}, 110},
	} {
		t.Run(name, func(t *testing.T) {
			r, file := ranOnce(t)
			text := c.lose(r)
			r.start("run", file)
			command := r.decides(text)
			if n := r.goesOn(command); n != c.copies {
				t.Errorf("%d copies in the end, want %d", n, c.copies)
			}
			r.start("run", file) // what was accepted stays so
			r.running()
			if err := r.instance.Stop(20 * time.Second); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestAnotherClusterIsNotALostTopic: brokers of another cluster, which has topics of the same
// names, are most likely a mistake.
func TestAnotherClusterIsNotALostTopic(t *testing.T) {
	r, file := ranOnce(t)
	for _, topic := range []string{"in", "copies", "counts"} {
		r.recreate(topic)
	}
	r.kafka.DeleteTopic(r.job + "-weir-ledger")
	r.start("run", file)
	status, log := r.ended(30*time.Second), r.logged()
	_, advice, _ := strings.Cut(log, "weir: this looks like another Kafka cluster")
	_, flag, named := strings.Cut(advice, "mirrored, add ")
	if status != exitDecide || !named || strings.Contains(log, moveOn) { // the input may be a mirror without offsets
		t.Fatalf("status %d, want 3, a flag and no command\n%s", status, log)
	}
	r.goesOn([]string{"run", file, strings.Fields(flag)[0]}) // at once, for all that is lost
}

func TestThePrintedCommandContinuesInAMirror(t *testing.T) {
	r, file := ranOnce(t)
	for _, topic := range []string{"in", "copies", "counts"} {
		r.recreate(topic)
	}
	r.kafka.DeleteTopic(r.job + "-weir-ledger")
	r.produce(20)
	for p := range int32(2) {
		r.kafka.CommitGroupOffsets(r.job, kafkatest.GroupOffset{Topic: r.job + "-in", Partition: p, Offset: 8})
	}

	r.start("run", file)
	if n := r.goesOn(r.decides("--seek=in=group:" + r.job)); n != 4+10 {
		t.Errorf("%d copies, want those of the 4 records after the offsets, and of 10 new ones", n)
	}
}

// TestFault34AnOutputRecreatedUnderTheJob must be noticed before the next commit: what the old
// topic has acknowledged is gone.
func TestFault34AnOutputRecreatedUnderTheJob(t *testing.T) { outputRecreated(newRig(t)) }

func outputRecreated(r *rig) {
	r.produce(100)
	r.start("run", r.file())
	r.awaitCopies()
	r.recreate("copies")
	command := r.decides("output topic " + r.job + "-copies was deleted and created again")
	r.kafka.Settled(r.job + "-counts") // no transaction is left open, in which readers would wait for the operator
	r.goesOn(command)
}

func TestAnOutputWithMorePartitions(t *testing.T) {
	r, file := ranOnce(t)
	r.kafka.AddPartitions(r.job+"-copies", 5)
	r.start("run", file)
	r.running()
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
	if !strings.Contains(r.logged(), "has 5 partitions, and the job writes to the first") {
		t.Errorf("no warning in\n%s", r.logged())
	}
}

func TestALostStoreSuggestsABackupFirst(t *testing.T) {
	var out strings.Builder
	lost := &sidecar.LostCheckpointError{Job: "j", Checkpoint: 7, Cause: os.ErrNotExist}
	report(&out, withRebuildCommand(lost, newRun(), "p.yaml"), []string{"run", "p.yaml"})
	backup, rebuild, _ := strings.Cut(out.String(), "to compute the state again")
	if !strings.Contains(backup, "weir savepoint list") ||
		!strings.Contains(backup, "weir run p.yaml --from-savepoint=NAME") ||
		!strings.Contains(rebuild, "weir rebuild p.yaml --accept=lost-state") {
		t.Errorf("the report is:\n%s", &out)
	}
}

// offered runs a command, and returns the consent with a prefix that it prints.
func offered(t *testing.T, prefix string, args ...string) string {
	t.Helper()
	_, out, errOut := weir(t, args...)
	return consenttest.Flag(t, out+errOut, prefix)
}

// planned returns a flag with the ID that weir plan shows for it.
func planned(t *testing.T, file, flag string) string {
	t.Helper()
	_, out, _ := weir(t, "plan", file, "--against", "checkpoint", flag)
	return consenttest.Flag(t, out, flag)
}

func TestAnEarlierReleaseIsToldItsFormOfAConsent(t *testing.T) {
	err := withBareConsent(&sidecar.InFlightError{Edit: "5f0c21ab"})
	if !strings.Contains(err.Error(), "release take --accept-loss=in_flight,") ||
		override("run", err) != "--accept-loss=in_flight@5f0c21ab" {
		t.Errorf("got %v with %s", err, override("run", err))
	}
}
