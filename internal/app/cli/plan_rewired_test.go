package cli

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar/upgrade"
)

func TestEveryCheckWarnsOfARewiredSink(t *testing.T) {
	r := newRollRig(t)
	timed := []string{"-in}", "-in, time: {disorder: 1h, idle: never}}", ", format: int64", ""}
	old := r.pipeline("old.yaml", timed...)
	moved := r.pipeline("new.yaml", append(timed, "  counts: {from: count,",
		"  other: {from: count, topic: "+r.job+"-other}\n  counts: {from: in,")...)
	r.kafka.CreateExactTopic(r.job+"-other", 2)
	r.restart("v1", old, 10)

	const missed = "will miss the records that wait in count"
	warning := "WARNING counts: the topic " + r.job + "-counts "
	r.says("v1", []string{"upgrade", moved, "--dry-run"}, exitFine, warning+missed)
	u := decoded[upgrade.Upgrade](t,
		r.says("v1", []string{"upgrade", moved, "--timeout=1ms", "-o", "json"}, exitFailed, missed))
	for _, against := range []string{"checkpoint", "savepoint:" + u.Savepoint.Name, old} {
		r.says("v1", []string{"plan", moved, "--against", against}, exitFine, warning+missed)
	}

	r.crash()
	r.produce(10)
	r.start("run", moved)
	r.awaitCopies()
	if log := r.logged(); !strings.Contains(log, missed) {
		t.Errorf("the log has no warning:\n%s", log)
	}
	out := r.says("v1", []string{"rollback", old, "--dry-run"}, exitFine, warning+"will repeat")
	if strings.Contains(string(out), "repeats nothing") {
		t.Errorf("the rollback advises the opposite move:\n%s", out)
	}
}
