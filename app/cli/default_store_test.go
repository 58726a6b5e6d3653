package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// withoutStore returns the rig's pipeline file without checkpoint.store.
func (r *rig) withoutStore() string { return r.file("file://"+r.store, "") }

func TestANewJobKeepsItsCheckpointsInKafka(t *testing.T) {
	r := newRig(t)
	file := r.withoutStore()
	runOnEmptyDisk := func(args ...string) {
		t.Helper()
		r.start(append([]string{"run", file, "--state-dir", t.TempDir()}, args...)...)
		r.running()
		r.produce(10)
		if n := r.copied(0, r.produced); n != r.produced {
			t.Errorf("%d copies, want %d", n, r.produced)
		}
		if err := r.instance.Stop(20 * time.Second); err != nil {
			t.Fatal(err)
		}
	}
	must := func(says string, args ...string) {
		t.Helper()
		if status, out, errOut := weir(t, args...); status != exitFine || !strings.Contains(squeezed(out), says) {
			t.Fatalf("weir %v: status %d, want %q:\n%s%s", args, status, says, out, errOut)
		}
	}

	runOnEmptyDisk()
	runOnEmptyDisk()
	must(r.job+"-weir-checkpoints checkpoints 8 3 exists", "topics", "create", file, "--dry-run")

	// These runs have another default store. They must not take the job for new, or its store for lost.
	for guarantee, args := range map[string][]string{"exactly_once": {"--until", "end"}, "at_least_once": nil} {
		edited := r.file("file://"+r.store, "", "checkpoint: {", "checkpoint: {guarantee: "+guarantee+", ")
		r.start(append([]string{"run", edited, "--state-dir", t.TempDir()}, args...)...)
		if status := r.ended(30 * time.Second); status != exitDecide ||
			!strings.Contains(r.logged(), "has its checkpoints in kafka://"+r.job+"-weir-checkpoints") {
			t.Fatalf("%s: status %d\n%s", guarantee, status, r.logged())
		}
	}
	file = r.withoutStore()

	// A successor finds the savepoint in the store of its predecessor.
	must("of checkpoint", "savepoint", "create", file, "last")
	must("its state is restored", "plan", file, "--job", "next", "--against", "savepoint:"+r.job+"/last")
	runOnEmptyDisk("--job", "next", "--from-savepoint", r.job+"/last")
}

func TestAJobThatCannotCreateItsStoreNamesTheSetting(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.TopicAuthorizationFailed, kerr.PolicyViolation} {
		t.Run(code.Message, func(t *testing.T) {
			r := newRig(t)
			r.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: code, Count: 1000})
			r.start("run", r.withoutStore())
			if status := r.ended(30 * time.Second); status != exitFailed ||
				!strings.Contains(r.logged(), "set checkpoint.store to") {
				t.Errorf("status %d\n%s", status, r.logged())
			}
		})
	}
}

func TestOtherUsersCannotReadTheStateOrTheCheckpoints(t *testing.T) {
	r := newRig(t)
	dirs := []string{filepath.Join(r.store, r.job), filepath.Join(r.state, r.job)}
	for _, dir := range dirs {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	r.start("run", r.file())
	r.running()
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err != nil || info.Mode()&fs.FileMode(0o007) != 0 {
			t.Errorf("%s: %v, %v", dir, info.Mode(), err)
		}
	}
}
