package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/tests/ports"
)

// rollRig is a job of one instance in this process, whose pipeline and version a test changes.
type rollRig struct {
	*rig
	listen string
	// crash ends the instance without a last checkpoint.
	crash func()
}

func newRollRig(t *testing.T) *rollRig {
	r := &rollRig{rig: newRig(t), listen: ports.Free(t), crash: func() {}}
	t.Cleanup(func() { r.crash() })
	return r
}

// pipeline writes a pipeline file with its own name.
func (r *rollRig) pipeline(name string, replace ...string) string {
	r.t.Helper()
	file := filepath.Join(r.dir, name)
	if err := os.Rename(r.file(append(replace, "127.0.0.1:0", r.listen)...), file); err != nil {
		r.t.Fatal(err)
	}
	return file
}

// restart replaces the instance, and waits until the new one has committed n more records.
func (r *rollRig) restart(version, file string, n int) {
	r.t.Helper()
	r.crash()
	r.produce(n)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { Run(ctx, Program{Version: version}, []string{"run", file}, r.t.Output(), r.t.Output()) })
	r.crash = func() {
		cancel()
		running.Wait()
	}
	r.kafka.Until("a copy of every record", func(context.Context) error {
		if distinct, _ := r.copies(); distinct < r.produced {
			return fmt.Errorf("%d of %d", distinct, r.produced)
		}
		return nil
	})
}

func (r *rollRig) copies() (distinct, repeated int) {
	all, seen := r.kafka.ReadCommitted(r.job+"-copies"), map[string]bool{}
	for _, record := range all {
		seen[string(record.Value)] = true
	}
	return len(seen), len(all) - len(seen)
}

func (r *rollRig) wantRepeated(want int) {
	r.t.Helper()
	if _, got := r.copies(); got != want {
		r.t.Fatalf("%d records are repeated, want %d", got, want)
	}
}

// says runs a command of the given version, checks its status and output, and returns stdout.
func (r *rollRig) says(version string, args []string, status int, texts ...string) []byte {
	r.t.Helper()
	var out, errOut bytes.Buffer
	got := Run(r.t.Context(), Program{Version: version}, args, &out, &errOut)
	all := squeezed(out.String() + errOut.String())
	if got != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(all, text) }) ||
		strings.Contains(all, "hunter2") {
		r.t.Fatalf("weir %v: status %d, want %d with %q:\n%s%s", args, got, status, texts, &out, &errOut)
	}
	return out.Bytes()
}

// damageFile overwrites the first file that matches the elements of a pattern.
func (r *rollRig) damageFile(pattern ...string) (repair func()) {
	r.t.Helper()
	files, err := filepath.Glob(filepath.Join(pattern...))
	if err != nil || len(files) == 0 {
		r.t.Fatalf("no file matches %v (%v)", pattern, err)
	}
	intact, err := os.ReadFile(files[0])
	if err != nil {
		r.t.Fatal(err)
	}
	write := func(content []byte) { // the files of a store are read-only
		if err := errors.Join(os.Remove(files[0]), os.WriteFile(files[0], content, 0o600)); err != nil {
			r.t.Fatal(err)
		}
	}
	write(bytes.Repeat([]byte("x"), len(intact)))
	return func() { write(intact) }
}

func decoded[T any](t *testing.T, text []byte) (doc T) {
	t.Helper()
	if err := json.Unmarshal(text, &doc); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return doc
}

func TestUpgradeAndRollbackOfOneInstance(t *testing.T) {
	r := newRollRig(t)
	before, after := r.pipeline("old.yaml"), r.pipeline("new.yaml", "counts: {from: count,", "counts: {from: again,",
		"  count: {", "  again: {from: count, key: key, aggregate: {count: count()}}\n  count: {")
	bad := r.pipeline("bad.yaml", "count: count()", "seen: sum(1)")
	says := func(line string, status int, texts ...string) []byte {
		t.Helper()
		args := strings.Fields(line)
		args[1] = map[string]string{"OLD": before, "NEW": after, "BAD": bad}[args[1]]
		return r.says("v1", args, status, texts...)
	}
	r.restart("v1", before, 100)
	says("rollback OLD", exitDecide, "has no recorded upgrade")
	says("upgrade OLD -- echo rolled", exitFine, "already runs", "rolled")
	drop := planned(t, bad, "--drop-state=count")
	says("upgrade BAD -- echo hunter2", exitDecide, "nothing is changed", "the same command with "+drop+" before the --")
	says("upgrade BAD "+drop+" --dry-run", exitFine, "dry run")
	says("upgrade NEW helm upgrade", exitUsage, "put -- before")
	says("upgrade NEW -- no-such-program", exitUsage, "cannot be started")
	r.says("v1", []string{"savepoint", "list", before}, exitFine, "has no savepoint")

	first := decoded[upgrade.Upgrade](t,
		says("upgrade NEW -o json -- false hunter2", exitFailed, "false: exit status 1", "weir rollback OLD.yaml"))
	says("upgrade NEW --timeout=1ms", exitFailed, "Resuming", "Start the roll now", "not complete after --timeout")
	r.restart("v1", after, 40)
	if again := decoded[upgrade.Upgrade](t,
		says("upgrade NEW -o json", exitFine)); *again.Savepoint != *first.Savepoint || again.Committed == 0 {
		t.Fatalf("the upgrade began as %+v and ended as %+v", first, again)
	}

	r.crash() // a rollback must work for a job that is down
	says("rollback NEW", exitDecide, "name the file that the job ran before")
	says("rollback OLD --dry-run", exitFine, "kept: the query is unchanged")
	says("rollback OLD --also=all", exitDecide, "-in-0 50 69 20 yes", "-in-1 50 69 20 yes", "They grow", "written again",
		"--yes", "cannot continue from the current state")
	stored, name := filepath.Join(r.store, r.job), first.Savepoint.Name
	remove := func(name string, flags ...string) []string {
		return append([]string{"savepoint", "delete", before, name}, flags...)
	}
	for _, spelling := range []string{name, r.job + "/" + name, filepath.Join(stored, "savepoints", name)} {
		r.says("v1", remove(spelling), exitDecide, "the way back from the newest upgrade", "--force")
	}
	repair := r.damageFile(stored, "savepoints", name, "*", "*.dump")
	says("rollback OLD --dry-run", exitDecide, "cannot be restored", "from a copy")
	says("upgrade NEW --dry-run", exitDecide, "cannot be restored", "from a copy")
	repair()
	repair = r.damageFile(stored, "upgrades", "*")
	says("rollback OLD --dry-run", exitDecide, "cannot be read", "or delete it")
	says("upgrade NEW --dry-run", exitDecide, "cannot be read", "or delete it")
	r.says("v1", remove(name), exitDecide, "may be the way back")
	repair()
	says("rollback OLD --yes --timeout=1ms", exitFailed, "the request holds until")
	r.says("v1", remove(name, "--force"), exitDecide, "weir rollback --cancel")
	r.damageFile(stored, "rollbacks", "request.json")
	says("rollback OLD --dry-run", exitDecide, "weir rollback --cancel removes it")
	says("rollback OLD --cancel", exitFine, "could not be read, and is removed")
	says("rollback OLD --yes --timeout=1ms", exitFailed, "the request holds until")
	says("upgrade NEW", exitDecide, "weir rollback --cancel")
	says("rollback OLD --cancel", exitFine, "is withdrawn")
	says("rollback OLD --cancel", exitFine, "no pending rollback request")
	says("rollback OLD --also=all --yes --timeout=1ms", exitFailed, "The rollback is requested until")
	r.restart("v1", after, 20)
	r.wantRepeated(0)
	r.kafka.Until("the status shows the request", func(ctx context.Context) error {
		var out bytes.Buffer
		Run(ctx, Program{}, []string{"status", "--address", r.listen}, &out, &out)
		if !strings.Contains(out.String(), "a rollback is pending") {
			return fmt.Errorf("it is:\n%s", &out)
		}
		return nil
	})
	r.restart("v1", before, 10)
	if out := says("rollback OLD", exitFine, "is not restored again", "-in-0 50 79 30",
		"-in-1 50 79 30"); bytes.Contains(out, []byte("Start the roll")) {
		t.Errorf("after the restore, the command says:\n%s", out)
	}
	r.damageFile(stored, "rollbacks", "replay-*")
	says("rollback OLD", exitFine, "is not restored again", "keep the damaged file", "their offsets are unknown")
	r.says("v1", remove(name), exitDecide, "--force") // the request is spent
	says("rollback OLD --cancel", exitFine, "too late to cancel")
	r.restart("v1", before, 10)
	r.wantRepeated(60)

	if next := decoded[upgrade.Upgrade](t, says("upgrade NEW -o json --timeout=1ms", exitFailed)); next.Resumed ||
		*next.Savepoint == *first.Savepoint {
		t.Errorf("an upgrade after the rollback is %+v", next)
	} else {
		r.says("v1", remove(name), exitFine)
		r.says("v1", remove(next.Savepoint.Name, "--force"), exitFine)
	}
}

func TestUpgradeAndRollbackOfTheBinary(t *testing.T) {
	r := newRollRig(t)
	file := r.pipeline("same.yaml")
	r.restart("v1", file, 100)
	r.says("v2", []string{"upgrade", file, "--timeout=1ms"}, exitFailed, "on Weir v1 to revision", "on Weir v2.")
	r.restart("v2", file, 40)
	r.says("v2", []string{"upgrade", file}, exitFine, "Resuming", "Every instance has")
	r.says("v2", []string{"rollback", file, "--yes", "--timeout=1ms"}, exitFailed, "that repeats nothing")
	r.restart("v2", file, 10)
	r.wantRepeated(0)
	r.restart("v1", file, 10)
	r.says("v2", []string{"rollback", file}, exitFine, "on Weir v1 from savepoint")
	r.wantRepeated(50)
}

// 1.0.0-rc.1 reports the repair version 4, and 1.0.0-rc.2 reports 5.
func TestCommandsRefuseAJobBeforeTheLastRelease(t *testing.T) {
	r := newRollRig(t)
	file := r.pipeline("same.yaml")
	r.restart("v2", file, 1)
	s := aStatus()
	s.Job, s.RepairVersion = r.job, 4
	old := strings.TrimPrefix(answering(t, s), "http://")
	advice := []string{`instance "weir-0" runs`, "stop all instances", "roll to 1.0.0-rc.2 first"}
	for _, command := range []string{"upgrade", "rollback", "rebuild"} {
		r.says("v2", []string{command, file, "--address", r.listen + "," + old}, exitDecide, advice...)
	}
	for _, command := range []string{"status", "stop"} {
		r.says("v2", []string{command, file, "--address", old}, exitDecide, advice...)
	}
	r.says("v2", []string{"txn", "abort", file, "--http-listen", old}, exitDecide, "instance weir-0 answers")

	s.RepairVersion = 5
	r.says("v2", []string{"status", file, "--address", answering(t, s)}, exitFine)
}

// An upgrade that does not name the former revision can only be undone by hand.
func TestAManualRollbackAndOneWithoutInput(t *testing.T) {
	r := newRollRig(t)
	file := r.pipeline("same.yaml")
	r.restart("v2", file, 100)
	s := aStatus()
	s.Job = r.job
	r.says("v2", []string{"upgrade", file, "--address", answering(t, s), "--timeout=1ms"}, exitFailed,
		"from the earlier release")
	r.restart("v2", file, 40)
	r.crash()
	plan := decoded[upgrade.Rollback](t, r.says("v2", []string{"rollback", file, "--dry-run", "-o", "json"}, exitFine))
	r.says("v2", []string{"rollback", file, "--yes"}, exitDecide,
		fmt.Sprintf("weir run %s --from-savepoint=%s --replay=%d", file, plan.Savepoint.Name, plan.Until))

	client, err := kgo.NewClient(kgo.SeedBrokers(r.kafka.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	retention := kmsg.NewPtrDeleteRecordsRequest()
	retention.Topics = []kmsg.DeleteRecordsRequestTopic{
		{Topic: r.job + "-in", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 60}}},
	}
	if _, err := retention.RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	r.says("v2", []string{"rollback", file, "--yes"}, exitDecide, "-in-0 50 69 20 NO", "no longer has offset 50",
		"--accept-loss=in")
}
