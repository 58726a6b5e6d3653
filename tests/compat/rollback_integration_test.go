//go:build integration

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/tests/kafkatest"
)

// TestRollbackToTheRelease upgrades the released binary with weir upgrade, and returns to it with the
// command line that weir rollback prints. The released binary must ignore the new files in the store.
func TestRollbackToTheRelease(t *testing.T) {
	t.Parallel()
	released, current := trees(t)
	kafka, store, load := kafkatest.Fake(t).Endpoint, t.TempDir(), newWorkload()
	input := kafka.CreateTopic("orders", partitions)
	j := newJob(t, kafka, input, store, "fs")
	run := func(version *tree, orders int, flags ...string) *process {
		kafka.Produce(input, load.next(orders)...)
		p := j.start(version, j.listen, nil, flags...)
		j.awaitInput(p)
		return p
	}

	p := run(released, 200)
	if out, err := output("", current.weir, "upgrade", j.file, "--timeout=1ms"); err == nil || !strings.Contains(string(out), "Start the roll now") {
		t.Fatalf("weir upgrade beside the released binary: %v\n%s", err, out)
	}
	p.stop()
	saved := len(j.read("copies"))
	p = run(current, 100)
	up := decode[upgrade.Upgrade](t, current.run(t, "upgrade", j.file, "--output=json"))
	p.stop()
	upgraded := len(j.read("copies"))
	if !up.Resumed || up.From.Revision != "" || upgraded == saved {
		t.Fatalf("%d and then %d copies, and the upgrade %+v", saved, upgraded, up)
	}

	steps := string(current.run(t, "rollback", j.file, "--dry-run"))
	_, rest, _ := strings.Cut(steps, fmt.Sprintf("weir run %s ", j.file))
	flags, _, _ := strings.Cut(rest, "\n")
	request := filepath.Join(store, j.name, "rollbacks", "request.json")
	must(t, os.MkdirAll(filepath.Dir(request), 0o700))
	writeFile(t, request, readFile(t, "../../checkpoint/testdata/rollback-v1.json"))
	p = j.start(released, j.listen, nil, strings.Fields(flags)...)
	j.awaitCommit(p, func() {})
	j.awaitInput(p)
	p.stop()
	if got, want := len(j.read("copies")), 2*upgraded-saved; got != want {
		t.Errorf("%d copies, want %d, after:\n%s", got, want, steps)
	}
	readFile(t, request)
	readFile(t, store, j.name, "upgrades", "000001.json")
}
