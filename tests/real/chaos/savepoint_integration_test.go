//go:build integration

package chaos

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

// TestSavepointUnderLoad stops a job with a savepoint and goes on from it with a changed pipeline,
// another back end and parallelism, while its input flows. Changes that would lose something are
// refused first. The process is killed before, in and after its first commit, and each time started
// with the same command line.
func TestSavepointUnderLoad(t *testing.T) {
	t.Parallel()
	b := newBed(t, testrun.Number(t, "SEED", 1), func(p *pipeline) { p.Light = true })
	file := filepath.Join(b.Dir, "pipeline.yaml")
	b.weir("savepoint", "create", file, "running")
	b.awaitCommit("a savepoint of the running job")
	t.Log(b.weir("stop", file, "--savepoint", "stopped"))
	exit := <-b.job.Exited()
	_ = b.job.Ended(exit) // as it was asked to
	b.must(exit)
	b.refuseBadChanges()

	b.perUser = "users"
	b.change(file, "  per_user:", "  users:\n    previously: per_user", "from: per_user", "from: users",
		"last: last(id)", "last: last(id), slowest: max(latency_ms)")
	consent := offeredConsent(t, exec.Command(b.program, "plan", file, "--against", "savepoint:stopped"))
	plan := strings.Join(strings.Fields(b.weir("plan", file, "--against", "savepoint:stopped", consent)), " ")
	for _, fate := range []string{
		"valid kept it has no state", "users migrated it was renamed from per_user",
		"users slowest new max(latency_ms) starts",
	} {
		if !strings.Contains(plan, fate) {
			t.Errorf("the plan does not say %q: %s", fate, plan)
		}
	}
	env := []string{"WEIR__STATE__BACKEND=fs", "WEIR__PARALLELISM=3", "WEIR__STATE__DIR=" + filepath.Join(b.Dir, "other")}
	b.job = programs.Prepare(t, "weir", env, b.program, "run", file, "--from-savepoint", "stopped", "--claim", consent)
	b.members[0].Instance = b.job
	for _, p := range []failpoint.Point{failpoint.Restored, failpoint.ManifestWritten, failpoint.TransactionCommitted} {
		b.dies(p, 0)
	}
	b.must(b.job.Start())
	b.faults.add("a savepoint and four starts", b.awaitCommit("a savepoint"))
	b.wait(b.between(time.Second, 2*time.Second))
	b.kill()
	b.awaitCommit("a kill")
	b.judge()
}

// offeredConsent runs a command that must refuse an added aggregate, and returns the flag that it offers.
func offeredConsent(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != operatorDecides {
		t.Fatalf("%v: %v, want status %d\n%s", cmd.Args, err, operatorDecides, out)
	}
	return consenttest.Flag(t, string(out), "--accept-nulls=")
}

// badChanges returns pipeline edits that would lose state or read input again, keyed by the
// expected message. Each is a list of pairs of old and new text.
func (b *bed) badChanges() map[string][]string {
	other := b.kafka.CreateTopic(b.Job+"-other", 1)
	return map[string][]string{
		"its state is keyed by user, but the key is now page":            {"key: user", "key: page"},
		"per_user.time: incompatible, it was sum(latency_ms)":            {"sum(latency_ms)", "count_distinct(latency_ms)"},
		"per_user.time: dropped, the aggregate no longer has this field": {"time: sum(latency_ms), ", ""},
		"per_user: dropped, it was removed from the pipeline": {
			"  per_user:", "  users:", "from: per_user", "from: users",
		},
		"it had state keyed by user and is now stateless": {
			"key: user", "filter: user != \"\"", "    aggregate:", "    #",
		},
		"under the name views: use that name for the source again": {
			"  views:", "  clicks:", "from: views", "from: clicks",
		},
		"but the source now reads topic " + other: {"topic: " + b.Topics.Input, "topic: " + other},
	}
}

// refuseBadChanges starts a job that has stopped with pipelines that it must not go on with: it
// says why, as the plan does, and does nothing.
func (b *bed) refuseBadChanges() {
	b.t.Helper()
	before := b.written()
	for says, change := range b.badChanges() {
		file := filepath.Join(b.Dir, "bad.yaml")
		b.must(os.WriteFile(file, []byte(b.text()), 0o600))
		b.change(file, change...)
		for _, args := range [][]string{
			{"plan", file, "--against", "savepoint:stopped"}, {"run", file, "--from-savepoint", "stopped"},
		} {
			out, err := exec.Command(b.program, args...).CombinedOutput()
			exit := (*exec.ExitError)(nil)
			if !errors.As(err, &exit) || exit.ExitCode() != operatorDecides {
				b.t.Errorf("weir %s with %q: %v, want status %d\n%s", args[0], change, err, operatorDecides, out)
			}
			if text := string(out); args[0] == "run" &&
				(!strings.Contains(text, says) || strings.Contains(text, "msg=processing")) {
				b.t.Errorf("weir run with %q does not refuse with %q:\n%s", change, says, text)
			}
		}
	}
	if after := b.written(); !reflect.DeepEqual(after, before) {
		b.t.Errorf("a start that was refused has written: %v, before %v", after, before)
	}
}

// operatorDecides is the exit status of a start that would lose something.
const operatorDecides = 3

// written is how far the outputs are written, markers included.
func (b *bed) written() map[string]map[int32]kafkatest.Offsets {
	ends := map[string]map[int32]kafkatest.Offsets{}
	for _, topic := range b.outputs() {
		ends[topic] = b.kafka.Offsets(topic)
	}
	return ends
}

// change replaces texts in a pipeline file. texts has pairs of old and new text, and each old text
// must occur.
func (b *bed) change(file string, texts ...string) {
	b.t.Helper()
	content, err := os.ReadFile(file)
	b.must(err)
	text := string(content)
	for i := 0; i < len(texts); i += 2 {
		if !strings.Contains(text, texts[i]) {
			b.t.Fatalf("%s has no %q", file, texts[i])
		}
		text = strings.ReplaceAll(text, texts[i], texts[i+1])
	}
	b.must(os.WriteFile(file, []byte(text), 0o600))
}
