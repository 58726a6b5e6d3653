package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/verb"
)

// rejoiner is the verb.State of a join that can match the stored rows of a stream with a scanned table.
type rejoiner interface {
	// RejoinedSide returns the side of the stream, and whether stored has all its rows.
	RejoinedSide(stored verb.State) (side int, ok bool)
	// KeepStream is the verb.Migration.Value that drops all but those rows.
	KeepStream(e verb.Entry) (value []byte, keep bool, err error)
	// WakeUnmatched sets the timers that emit the results of rows without a match. It gets each entry.
	WakeUnmatched(e verb.Entry, timers keyed.TimerWriter) error
}

// keptStream takes the stream of a join through a backfill.
type keptStream struct {
	join rejoiner
	side int
}

// streamToKeep returns nil unless o is a join whose stream can continue and is completely stored.
func (p *backfillPlanner) streamToKeep(o *dag.OperatorNode) *keptStream {
	join, ok := o.Compiled.State.(rejoiner)
	if !ok || o.Unpacks || o.Compiled.MakesFinal {
		return nil
	}

	from := transitionTo(p.list, o.Name).From
	side, ok := join.RejoinedSide(p.storedState(from))
	if !ok {
		return nil
	}

	was, is := p.before.Operator(from), p.now.Operator(o.Name)
	expired := p.followsExpiry(p.before, from) || p.followsExpiry(p.now, o.Name)
	if expired || was.Copied || is.Copied || p.lacksPruned(was, is, side) {
		return nil
	}
	if p.storesAlike(was, is, side) {
		return &keptStream{join: join, side: side}
	}
	return nil
}

// storesAlike reports whether two joins get the same rows on one side, and store them under the same keys.
func (p *backfillPlanner) storesAlike(was, is *blueprint.OperatorBlueprint, side int) bool {
	were, are := blueprint.Sides(was)[side], blueprint.Sides(is)[side]
	if copiedInputs(p.before, &blueprint.OperatorBlueprint{From: were}) != nil {
		return false
	}

	keys := compareKeys(p.before, p.now, was, is)
	if keys.differ || keys.reformatted != "" || changedTimeForm(p.before, p.now, was, is) != "" {
		return false
	}

	inputs := &paths{from: p.before, to: p.now, stopAtAggregates: true}
	return was.StateArgs[inputArgs[side]] == is.StateArgs[inputArgs[side]] && inputs.sameInputs(were, are)
}

// lacksPruned reports whether a join needs skipped rows, or pruned columns of one side.
func (p *backfillPlanner) lacksPruned(was, is *blueprint.OperatorBlueprint, side int) bool {
	stored, successor := withShortcutFields(*was, *is, p.now)
	stored.Kept = slices.Clone(stored.Kept)
	if other := 1 - side; other < len(stored.Kept) {
		stored.Kept[other] = nil
	}
	return prunedNeed(stored, successor) != "" || slices.ContainsFunc(neededSkips(p.now, was, is), (*skip.Rows).OfInput)
}

// rejoin computes the results of o from its stored stream and the scan of its table.
func (p *backfillPlanner) rejoin(o *dag.OperatorNode, stream *keptStream, reason string) {
	for _, t := range p.parts(o) {
		*t = Transition{From: t.From, To: t.To, Empty: true, computedAs: tableMaker}
		t.add("", Computed, false, "%s, and from the records that it has stored", reason)
	}

	t := transitionTo(p.list, o.Name)
	t.Empty, t.continues = false, true
	t.tables, t.keyForm = o.Tables, p.before.Operator(t.From).KeyForm
	t.storedSources = sourcesOf(p.before, t.From)
	t.stream, t.needsInFlight = stream, true
	t.migrateFirst(stream.join.KeepStream)
	t.note(needsStop)

	p.work.Version = backfill.SecondVersion
	p.replaceResults(o)
}

// convert emits the timers of a stored join. It fails if a record of the stream waits in the join,
// because the restore drops the queue. k may be nil.
func (k *keptStream) convert(step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	if k == nil {
		return nil
	}

	timers := keyed.NewTimerWriter(c.to, emit)
	err := walk(step, func(e verb.Entry) error {
		if err := refuseWaiting(step, k.side, e); err != nil {
			return err
		}
		return k.join.WakeUnmatched(e, timers)
	})
	if err != nil {
		return err
	}
	return timers.Finish()
}

// refuseWaiting returns an error if a stored entry of a join has a waiting record of the side.
func refuseWaiting(step string, side int, e verb.Entry) error {
	waits := false
	err := keyed.Pending(e, func(_ int64, r *record.Record) { waits = waits || r != nil && int(r.Side) == side })
	if waits {
		return prematureError{step: step}
	}
	return err
}
