//go:build integration

package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/tests/kafkatest"
)

// TestRollbackToTheRelease upgrades the released binary with weir upgrade, and returns to it with weir
// rollback. The release must obey the request that the current binary stores.
func TestRollbackToTheRelease(t *testing.T) {
	t.Parallel()
	released, current := outdated[len(outdated)-1].trees(t)
	kafka, store, load := kafkatest.Fake(t).Endpoint, t.TempDir(), newWorkload()
	input := kafka.CreateTopic("orders", partitions)
	j := newJob(t, kafka, input, store, "fs")
	run := func(version *tree, orders int) *process {
		kafka.Produce(input, load.next(orders)...)
		p := j.start(version, j.listen, nil)
		j.awaitInput(p)
		return p
	}

	p := run(released, 200)
	j.prepareRoll(current, "upgrade", "--to-version=current")
	p.stop()
	saved := len(j.read("copies"))
	p = run(current, 100)
	up := decode[upgrade.Upgrade](t, current.run(t, "upgrade", j.file, "--to-version=current", "--output=json"))
	p.stop()
	upgraded := len(j.read("copies"))
	if !up.Resumed || up.From.Revision == "" || upgraded == saved {
		t.Fatalf("%d and then %d copies, and the upgrade %+v", saved, upgraded, up)
	}

	if name := j.wayBack(current); name != up.Savepoint.Name {
		t.Errorf("the job has taken savepoint %s, although weir upgrade had taken %s", name, up.Savepoint.Name)
	}

	j.prepareRoll(current, "rollback", "--yes")
	p = j.start(released, j.listen, nil)
	j.awaitCommit(p, func() {})
	j.awaitInput(p)
	p.stop()
	if got, want := len(j.read("copies")), 2*upgraded-saved; got != want {
		t.Errorf("%d copies, want %d", got, want)
	}
	readFile(t, store, j.name, "upgrades", "000001.json")
}

// prepareRoll runs weir upgrade or weir rollback until it asks for the roll.
func (j *job) prepareRoll(current *tree, command string, flags ...string) {
	j.t.Helper()
	out, err := output("", current.weir, append([]string{command, j.file, "--timeout=1ms"}, flags...)...)
	if err == nil || !strings.Contains(string(out), "Start the roll now") {
		j.t.Fatalf("weir %s: %v\n%s", command, err, out)
	}
}

// TestUpgradeKeepsTheWayBack replaces the binary without any command, and kills it at each step of the
// upgrade. The release must then refuse the checkpoints, and continue from the job's own savepoint.
func TestUpgradeKeepsTheWayBack(t *testing.T) {
	t.Parallel()
	forEach(t, outdated, testWayBack)
}

func testWayBack(t *testing.T, r *release) {
	released, current := r.trees(t)
	kafka, store, load := kafkatest.Fake(t).Endpoint, t.TempDir(), newWorkload()
	input := kafka.CreateTopic("orders", partitions)
	j := newJob(t, kafka, input, store, "pebble")
	run := func(version *tree) *process {
		kafka.Produce(input, load.next(300)...)
		p := j.start(version, j.listen, nil)
		j.awaitInput(p)
		return p
	}
	announces := func() bool {
		return strings.Contains(string(current.run(t, "plan", j.file, "--against", "checkpoint")), "plan version")
	}

	run(released).stop()
	if !announces() {
		t.Error("weir plan does not announce the conversion")
	}
	j.killAt(current, failpoint.SavepointFilesStored, failpoint.SavepointPublished, r.midUpgrade(), failpoint.Restored)
	run(current).stop()
	j.requireRefusal(released)
	p := run(current)
	load.awaitSessions(j, 0)
	p.stop()
	load.verify(t, j, 0)

	for _, pattern := range []string{"savepoints/*/savepoint.json", "upgrades/*.json"} {
		if found, err := filepath.Glob(filepath.Join(store, j.name, pattern)); len(found) != 1 {
			t.Errorf("the store has %q, want one %s: %v", found, pattern, err)
		}
	}
	if announces() {
		t.Error("weir plan announces a second conversion")
	}

	j.start(released, j.listen, nil, j.prepareReturn(current)...)
	load.awaitReplay(j, 300)
}

// TestRollbackAfterAKillBeforeTheCommit leaves a manifest whose transaction is aborted. The first release
// does not know its version, and needs the remedy that weir rollback prints.
func TestRollbackAfterAKillBeforeTheCommit(t *testing.T) {
	t.Parallel()
	forEach(t, outdated, testUncommitted)
}

func testUncommitted(t *testing.T, r *release) {
	const orders = 100
	released, current := r.trees(t)
	kafka, store, load := kafkatest.Fake(t).Endpoint, t.TempDir(), newWorkload()
	j := newJob(t, kafka, kafka.CreateTopic("orders", partitions), store, "pebble")
	for _, version := range []*tree{released, current} {
		kafka.Produce(j.inputs[0], load.next(orders)...)
		p := j.start(version, j.listen, nil)
		j.awaitInput(p)
		p.stop()
	}

	j.killAt(current, failpoint.ManifestWritten)
	current.run(t, "txn", "abort", j.file, "--yes")
	steps := string(current.run(t, "rollback", j.file, "--dry-run"))
	if r != newest && !strings.Contains(steps, "manifest.json") {
		t.Errorf("weir rollback does not list the manifest:\n%s", steps)
	}

	flags := j.prepareReturn(current)
	if r == first {
		_, err := output("", released.weir, append([]string{"run", j.file}, flags...)...)
		if err == nil || !strings.Contains(err.Error(), "unknown version") {
			t.Errorf("the release does not stop at the manifest: %v", err)
		}
		j.removeUncommitted(current, store)
	}
	j.start(released, j.listen, nil, flags...)
	load.awaitReplay(j, orders)
}

// TestClusterRollsBackOnRequest undoes a complete roll by another roll, in which no instance has a flag.
func TestClusterRollsBackOnRequest(t *testing.T) {
	t.Parallel()
	released, current := outdated[len(outdated)-1].trees(t)
	kafka, load := kafkatest.Fake(t).Endpoint, newWorkload()
	c := newCluster(newJob(t, kafka, kafka.CreateTopic("orders", partitions), t.TempDir(), "fs"))
	for i := range instances {
		c.startMember(i, released)
	}

	for _, roll := range []struct {
		command, flag string
		to            *tree
	}{{"upgrade", "--to-version=current", current}, {"rollback", "--yes", released}} {
		kafka.Produce(c.inputs[0], load.next(300)...)
		coordinator := c.members[c.awaitProgress()]
		c.awaitInput(coordinator)
		c.prepareRoll(current, roll.command, roll.flag, "--address", coordinator.listen)
		for i := range instances {
			c.replace(i, roll.to)
		}
	}
	load.awaitReplay(c.job, 300)
}
