package cli

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar/upgrade"
)

func TestEveryCheckRefusesAMovedSink(t *testing.T) {
	r := newRollRig(t)
	timed := []string{"-in}", "-in, time: {disorder: 1h, idle: never}}", ", format: int64", ""}
	old := r.pipeline("old.yaml", timed...)
	moved := r.pipeline("new.yaml", append(timed, "  counts: {from: count,",
		"  other: {from: count, topic: "+r.job+"-other}\n  counts: {from: in,")...)
	r.kafka.CreateExactTopic(r.job+"-other", 2)
	r.restart("v1", old, 10)

	missed := "records are waiting in count, and the topic " + r.job + "-counts would miss them"
	flag := offered(t, "--drop-state=count", "plan", moved, "--against", "checkpoint")
	r.says("v1", []string{"upgrade", moved, "--dry-run"}, exitDecide, missed, flag)
	for _, against := range []string{"checkpoint", old} {
		r.says("v1", []string{"plan", moved, "--against", against}, exitDecide, missed, "weir rebuild FILE")
	}
	r.says("v1", []string{"rebuild", moved}, exitDecide, "give its sink a new topic")
	u := decoded[upgrade.Upgrade](t,
		r.says("v1", []string{"upgrade", moved, flag, "--timeout=1ms", "-o", "json"}, exitFailed, "would miss them"))
	r.says("v1", []string{"plan", moved, "--against", "savepoint:" + u.Savepoint.Name}, exitDecide, missed)

	r.crash()
	r.says("v1", []string{"run", moved}, exitDecide, missed, flag, "weir rebuild FILE")
	r.produce(10)
	r.start("run", moved, flag)
	r.awaitCopies()
	out := r.says("v1", []string{"rollback", old, "--dry-run"}, exitFine)
	if strings.Contains(string(out), "repeats nothing") {
		t.Errorf("the rollback advises the opposite move:\n%s", out)
	}
}

func TestEveryCheckRefusesAnAggregateThatIsAddedBesideATTL(t *testing.T) {
	r := newRollRig(t)
	totals := func(name, calls string) string {
		return r.pipeline(name, "{count: count()}", "{"+calls+"}, ttl: 30d", ", format: int64", "")
	}
	old, added := totals("old.yaml", "count: count()"), totals("new.yaml", "count: count(), most: max(offset)")
	r.restart("v1", old, 10)

	const partial = "covers only the records from now on"
	flag := offered(t, "--accept-nulls=count", "plan", added, "--against", "checkpoint")
	r.says("v1", []string{"upgrade", added, "--dry-run"}, exitDecide, partial, flag)
	for _, against := range []string{"checkpoint", old} {
		r.says("v1", []string{"plan", added, "--against", against}, exitDecide, partial, "weir rebuild FILE")
	}
	for _, consent := range []string{flag, planned(t, added, "--drop-state=count")} {
		r.says("v1", []string{"plan", added, "--against", "checkpoint", consent}, exitFine)
	}

	r.crash()
	r.says("v1", []string{"run", added}, exitDecide, partial, flag, "weir rebuild FILE")
}
