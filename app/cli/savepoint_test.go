package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar"
)

// TestSavepointCommands makes, lists, inspects, copies, restores and deletes savepoints, as a user does.
func TestSavepointCommands(t *testing.T) {
	r, file := ranOnce(t)
	must := func(status int, says string, args ...string) string {
		t.Helper()
		got, out, errOut := weir(t, args...)
		if got != status || !strings.Contains(squeezed(out+errOut), says) {
			t.Fatalf("weir %s: status %d, want %d with %q:\n%s%s", strings.Join(args, " "), got, status, says, out, errOut)
		}
		return out
	}
	must(exitFine, "has no savepoint", "savepoint", "list", file)
	must(exitFine, "savepoint v1 of checkpoint", "savepoint", "create", file, "v1")
	must(exitUsage, "there is a savepoint v1 already", "savepoint", "create", file, "v1")
	must(exitFine, "\nv1 ", "savepoint", "list", file)
	must(exitFine, "whole: 1 file,", "savepoint", "inspect", file, "v1")
	must(exitDecide, "there is no savepoint v2", "savepoint", "inspect", file, "v2")
	must(exitFine, "count kept its state is restored", "plan", file, "--against", "savepoint:v1")
	must(exitFine, "count kept its state is restored", "plan", file, "--against", "checkpoint")
	must(exitUsage, "savepoint:NAME", "plan", file, "--against", "v1")

	elsewhere := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(elsewhere, os.DirFS(filepath.Join(r.store, r.job, "savepoints", "v1"))); err != nil {
		t.Fatal(err)
	}
	must(exitFine, "savepoint v1 is deleted", "savepoint", "delete", file, "v1")
	must(exitFine, "whole: 1 file,", "savepoint", "inspect", file, elsewhere)
	r.start("run", file, "--from-savepoint", elsewhere, "--parallelism=3")
	r.running()
	r.produce(20)
	if n := r.copied(100, r.produced); n != 120 {
		t.Errorf("%d copies, want 120", n)
	}
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
}

// TestPlanAgainstSaysWhatIsLost ends as the start would.
func TestPlanAgainstSaysWhatIsLost(t *testing.T) {
	r, file := ranOnce(t)
	if status, _, errOut := weir(t, "savepoint", "create", file, "v1"); status != exitFine {
		t.Fatal(errOut)
	}
	r.file("count: count()", "seen: sum(1)")
	status, out, errOut := weir(t, "plan", file, "--against=savepoint:v1")
	for _, want := range []string{"count seen new sum(1) starts with empty state", "count count dropped "} {
		if !strings.Contains(squeezed(out), want) {
			t.Errorf("missing %q in\n%s", want, out)
		}
	}
	if status != exitDecide ||
		!strings.Contains(errOut, "weir run "+file+" --from-savepoint=v1 --drop-state=count@") {
		t.Errorf("status %d: %s", status, errOut)
	}
	r.file("  in: {topic", "  other: {topic", "from: in,", "from: other,")
	status, _, errOut = weir(t, "plan", file, "--against=savepoint:v1")
	if status != exitDecide || !strings.Contains(errOut, "under the name in") ||
		!strings.Contains(errOut, "--accept-loss=other@") {
		t.Errorf("with a renamed source: status %d: %s", status, errOut)
	}
	r.file("count: count()", "seen: sum(1)")
	status, out, _ = weir(t, "plan", file, "--against=savepoint:v1", "-o", "json")
	var c sidecar.Comparison
	if err := json.Unmarshal([]byte(out), &c); err != nil || status != exitDecide || len(c.Changes) != 4 {
		t.Errorf("as JSON: status %d, %v\n%s", status, err, out)
	}
}

// TestTheNewerResultsHaveTwoWays: a fork, and a replay by the very command that is printed.
func TestTheNewerResultsHaveTwoWays(t *testing.T) {
	r, file := ranOnce(t)
	if status, _, errOut := weir(t, "savepoint", "create", file, "v1"); status != exitFine {
		t.Fatal(errOut)
	}
	r.start("run", file)
	r.running()
	r.produce(50)
	r.copied(100, r.produced)
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	r.start("run", file, "--from-savepoint=v1")
	command := r.decides("--job=NAME --from-savepoint=" + r.job + "/v1")
	r.start("run", file, "--job="+r.job+"-2", "--from-savepoint="+r.job+"/v1")
	r.kafka.Until("the fork's results, in the same topics here", func(context.Context) error {
		if n := len(r.kafka.ReadCommitted(r.job + "-copies")); n != 200 {
			return fmt.Errorf("%d copies", n)
		}
		return nil
	})
	r.running()
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Fatal(err)
	}
	if n := r.goesOn(command); n != 100+50+50+50+10 {
		t.Errorf("%d copies in the end, want 150, 50 by the fork, 50 written again and 10 new ones", n)
	}
}

// TestBackToASavepoint changes a pipeline, and changes it back. The printed command must restore
// the earlier savepoint, not the compatible part of the changed pipeline's state.
func TestBackToASavepoint(t *testing.T) {
	r, file := ranOnce(t)
	if status, _, errOut := weir(t, "savepoint", "create", file, "v1"); status != exitFine {
		t.Fatal(errOut)
	}
	r.file("count: count()", "seen: sum(1)")
	flag := offered(t, "--drop-state=count", "plan", file, "--against=savepoint:v1")
	r.goesOn([]string{"run", file, "--from-savepoint=v1", flag})

	r.file()
	r.start("run", file, "--from-savepoint=v1", "--replay=1")
	right := r.decides("--replay=1 does not name the last checkpoint of the job")
	r.start("run", file, "--from-savepoint=v1")
	command := r.decides("To go back to the savepoint, add --replay=")
	if last := command[len(command)-1]; !strings.HasPrefix(last, "--replay=") || last != right[len(right)-1] {
		t.Errorf("%v, and %v after a wrong number", command, right)
	}
	if n := r.goesOn(command); n != 100+10+10+10 {
		t.Errorf("%d copies in the end, want 110, 10 written again and 10 new ones", n)
	}
	if n := r.goesOn(command); n != 140 { // as a supervisor does
		t.Errorf("%d copies after a restart, want 10 more", n)
	}
	r.file("count: count()", "other: sum(1)")
	r.start("run", file, "--from-savepoint=v1")
	if command := r.decides("To go back to the savepoint, add --replay="); !strings.HasPrefix(
		command[len(command)-1], "--drop-state=count@") {
		t.Errorf("a pipeline that does not fit the savepoint either: %v", command)
	}
}

// TestStopWithASavepoint stops a job that runs; the savepoint has all that it did.
func TestStopWithASavepoint(t *testing.T) {
	r := newRig(t)
	file := r.file()
	r.produce(100)
	r.start("run", file)
	r.awaitCopies()
	address, err := r.address()
	if err != nil {
		t.Fatal(err)
	}
	other := "--checkpoint-store=file://" + t.TempDir()
	status, out, errOut := weir(t, "stop", file, "--address", address, "--savepoint", "last", other)
	if status != exitUsage || !strings.Contains(errOut, "keeps running") ||
		!strings.Contains(errOut, "--checkpoint-store=file://"+r.store) {
		t.Fatalf("with another store: status %d: %s%s", status, out, errOut)
	}
	for _, args := range [][]string{{"checkpoint", "list"}, {"checkpoint", "inspect"}, {"savepoint", "create"}} {
		_, out, errOut := weir(t, append(args, file, other)...)
		if text := out + errOut; !strings.Contains(text, "no committed checkpoint in "+
			strings.TrimPrefix(other, "--checkpoint-store=file://")+", which checkpoint.store names") {
			t.Errorf("%v does not name the store: %s", args, text)
		}
	}
	if status, _, errOut := weir(t, "savepoint", "create", file, "taken"); status != exitFine {
		t.Fatal(errOut)
	}
	status, out, errOut = weir(t, "stop", file, "--address", address, "--savepoint", "taken")
	if status != exitUsage || !strings.Contains(errOut, "savepoint taken already exists") {
		t.Errorf("with a name that is taken: status %d: %s%s", status, out, errOut)
	}
	r.produce(40) // in flight during the stop
	status, out, errOut = weir(t, "stop", file, "--address", address, "--savepoint", "last")
	if status != exitFine || !strings.Contains(out, "has ended\nsavepoint last of checkpoint") {
		t.Fatalf("status %d: %s%s", status, out, errOut)
	}
	if status := r.ended(10 * time.Second); status != exitFine {
		t.Errorf("the job ended with %d\n%s", status, r.logged())
	}
	if status, _, errOut := weir(t, "stop", file, "--address", address); status != exitFailed ||
		!strings.Contains(errOut, "is it running") {
		t.Errorf("a second stop: status %d, %s", status, errOut)
	}
	r.start("run", file, "--from-savepoint", "last", "--claim")
	r.running()
	r.awaitCopies()
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
}

func TestASavepointHasItsKind(t *testing.T) {
	for name, want := range map[string]string{
		"upgrade-20270109-101500-abcd":    "upgrade",
		"upgrade-checkpoint-7-0123abcd":   "upgrade",
		"upgrade-by-hand":                 "manual",
		"before-change-0000000007-0123ab": "automatic",
	} {
		if got := (savepointLine{Name: name}).kind(); got != want {
			t.Errorf("%s is of the kind %s, want %s", name, got, want)
		}
	}
}
