package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
)

// TestMoveToKafkaAndBack moves a job through savepoints, and uses the commands on the store in Kafka.
func TestMoveToKafkaAndBack(t *testing.T) {
	r, file := ranOnce(t)
	store := "file://" + r.store
	must := func(status int, says string, args ...string) string {
		t.Helper()
		got, out, errOut := weir(t, append(args, "--checkpoint-store", store)...)
		if got != status || !strings.Contains(squeezed(out+errOut), says) {
			t.Fatalf("weir %v: status %d, want %d with %q:\n%s%s", args, got, status, says, out, errOut)
		}
		return out
	}
	runOnEmptyDisk := func(records int, args ...string) {
		t.Helper()
		r.start(append([]string{"run", file, "--checkpoint-store", store, "--state-dir", t.TempDir()}, args...)...)
		r.running()
		r.produce(records)
		if n := r.copied(100, r.produced); n != r.produced {
			t.Errorf("%d copies, want %d", n, r.produced)
		}
		if err := r.instance.Stop(20 * time.Second); err != nil {
			t.Fatal(err)
		}
	}
	state := func() string {
		dump := must(exitFine, "count", "state", "dump", file)
		return regexp.MustCompile(`"checkpoint":.*"operator"`).ReplaceAllString(dump, "")
	}
	moveTo := func(next, savepoint string) {
		t.Helper()
		before := state()
		must(exitFine, "of checkpoint", "savepoint", "create", file, savepoint)
		for range 2 {
			must(exitFine, "is copied", "savepoint", "copy", file, savepoint, next)
		}
		store = next
		runOnEmptyDisk(0, "--from-savepoint", savepoint)
		if after := state(); after != before {
			t.Errorf("the state in %s is\n%s\nwant\n%s", store, after, before)
		}
	}

	moveTo("kafka://store", "in")
	runOnEmptyDisk(20)
	must(exitFine, "whole", "checkpoint", "inspect", file)
	must(exitFine, "its state is restored", "plan", file, "--against", "checkpoint")
	must(exitFine, "is deleted", "savepoint", "delete", file, "in")
	must(exitFine, "has no savepoint", "savepoint", "list", file)
	must(exitFine, "of checkpoint", "savepoint", "create", file, "in")
	must(exitUsage, "has another savepoint in", "savepoint", "copy", file, "in", "file://"+r.store)
	must(exitUsage, "names no topic", "savepoint", "copy", file, "in", "kafka://a/b")
	moveTo("file://"+t.TempDir(), "out")

	store = "kafka://empty"
	must(exitDecide, "kafka://empty does not exist, but job", "run", file)
	must(exitFailed, "there is no topic empty", "savepoint", "create", file)
	must(exitFailed, "there is no topic empty", "checkpoint", "list", file)
	backedUp := filepath.Join(t.TempDir(), "backed-up.yaml")
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(backedUp, append(text, "\nsavepoints: {every: 1h, store: 'file://"+t.TempDir()+"'}\n"...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	must(exitFine, "has no savepoint", "savepoint", "list", backedUp)
	must(exitFine, "empty checkpoints 8", "topics", "create", file)
	must(exitDecide, "partition 1 of topic empty", "run", file)
}

func TestStoreTopicsAreValidated(t *testing.T) {
	file := starterFile(t)
	for topic, want := range map[string]string{
		"": "names no topic", "user:hunter2@127.0.0.1/t": "names no topic", "page-views-weir-ledger": "ledger",
		"page-views": "reads or writes", "page-views-dead": "reads or writes",
	} {
		status, _, errOut := weir(t, "validate", file, "--checkpoint-store", "kafka://"+topic)
		if status != exitUsage || !strings.Contains(errOut, want) || strings.Contains(errOut, "hunter2") {
			t.Errorf("%q: status %d, %s", topic, status, errOut)
		}
	}
}

func TestTheDefaultStateDirMovesHome(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	system, home := defaultOf("state.dir"), os.Getenv("HOME")+"/.local/state/weir/state"
	for _, test := range []struct {
		from, to, want string
		root           bool
	}{
		{want: home},
		{root: true, want: system},
		{from: "store: kafka://", to: "store: file:///", want: home},
		{from: "# dir:", to: "dir:", want: system},
	} {
		c, err := config.Parse("p.yaml", []byte(strings.Replace(string(starter), test.from, test.to, 1)), nil)
		if err != nil {
			t.Fatal(err)
		}
		useHomeForState(c, func(dir string) bool { return test.root || dir == home })
		if c.State.Dir != test.want {
			t.Errorf("%+v: state.dir is %s", test, c.State.Dir)
		}
	}
}

func TestAStopCopiesItsSavepointOutOfKafka(t *testing.T) {
	r, file := ranOnce(t)
	stop := func(status int, says string, args ...string) {
		t.Helper()
		address, err := r.address()
		if err != nil {
			t.Fatal(err)
		}
		got, out, errOut := weir(t, append([]string{"stop", file, "--address", address}, args...)...)
		if got != status || !strings.Contains(out+errOut, says) {
			t.Fatalf("weir stop %v: status %d, want %d with %q:\n%s%s", args, got, status, says, out, errOut)
		}
	}
	run := func(args ...string) {
		t.Helper()
		r.start(append([]string{"run", file, "--state-dir", t.TempDir()}, args...)...)
		r.running()
		r.produce(10)
		if n := r.copied(100, r.produced); n != r.produced {
			t.Fatalf("%d copies, want %d", n, r.produced)
		}
	}

	run()
	stop(exitUsage, "add --savepoint", "--copy-to=kafka://store")
	stop(exitUsage, "names no topic", "--savepoint=in", "--copy-to=kafka://a/b")
	stop(exitFine, "is copied", "--savepoint=in", "--copy-to=kafka://store")
	r.ended(20 * time.Second)

	dir := "file://" + t.TempDir()
	run("--checkpoint-store=kafka://store", "--from-savepoint=in")
	stop(exitFine, "is copied", "--checkpoint-store=kafka://store", "--savepoint=out", "--copy-to", dir)
	r.ended(20 * time.Second)

	run("--checkpoint-store", dir, "--from-savepoint=out")
	stop(exitUsage, "--copy-to: savepoint in already exists",
		"--checkpoint-store", dir, "--savepoint=in", "--copy-to=kafka://store")
	stop(exitFailed, "the job keeps running",
		"--checkpoint-store", dir, "--savepoint=in", "--copy-to=file://"+os.DevNull+"/store")
	stop(exitFine, "has ended", "--checkpoint-store", dir)
}
