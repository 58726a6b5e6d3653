package life

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/virtual/internal/tamper"
)

// tamperedAppends lets each append topic show a missing or an altered record for one verification.
var tamperedAppends = incident{usage: "[seed=]", perform: (*life).tamperWithAppends}

var appendsTheme = theme{
	job:       "instances={1|1|3} parallelism={1..3} {unaligned||}",
	always:    []string{"totals", "receipts", "closings"},
	sometimes: []string{"journal", "firsts"},
	menu: slices.Concat(edits[:2], faults, traffic[:3], repairs[:1], repairs[4:5], losses[:1],
		slices.Repeat([]string{"forge seed={1..999}"}, 3)),
	length: 6,
}

func TestLivesWithAppends(t *testing.T) {
	testrun.Slow(t)
	runTheme(t, "appends", 1, 2)
}

// checkAppended checks what weir verify says of an append topic, which the life has not tampered with.
// Only a lookup, a deduplication by arrival or a rollback may leave records in doubt.
func (l *life) checkAppended(name, verdict string) {
	l.counts["verified appends "+verdict]++
	mayDoubt := name == "journal" || name == "firsts" || l.hasRolledBack
	if !l.isTampered && (verdict == "differs" || verdict == "in_doubt" && !mayDoubt) {
		l.t.Fatalf("weir verify has the verdict %s for %s, although the life has had no incident", verdict, name)
	}
}

func (l *life) tamperWithAppends(operation) {
	l.settle()
	before, undos := l.checkVerdicts(), map[int]func(){}
	for i, was := range before.Outputs {
		if was.Kind == "topic" && l.outputs[was.Name].appends && len(l.broker.records(was.Name)) > 0 {
			change := []tamper.Change{tamper.LoseLast, tamper.AlterLast}[l.services.random.IntN(2)]
			undos[i] = tamper.With(l.t, l.broker.FakeCluster, was.Name, change)
		}
	}

	l.isTampered = true
	after := l.checkVerdicts()
	l.isTampered = false
	for i, undo := range undos {
		undo()
		was, got := before.Outputs[i], after.Outputs[i]
		l.counts["tampered appends "+got.Verdict]++
		if got.Verdict == "right" || was.Verdict == "right" && got.Missing == 0 {
			l.t.Fatalf("weir verify has reported %+v, and then %+v for a topic that was tampered with", was, got)
		}
	}
}
