package migrate

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// recomputer is a verb.State that tells whether the current rows of its tables determine it.
type recomputer interface {
	Recomputable() bool
}

// readerKind classifies the operators that a backfill can compute.
type readerKind uint8

const (
	notRecomputable readerKind = iota
	// tableMaker reads only tables, and its results are a table.
	tableMaker
	// lookup joins a stream with a table. It holds the stream back while the table is loading.
	lookup
	// tableWindow has the rows of a table in their open windows.
	tableWindow
)

// kindOf classifies the operator of b that is called name.
func (p *backfillPlanner) kindOf(b *blueprint.Blueprint, name string) readerKind {
	o := b.Operator(name)
	if o == nil {
		return notRecomputable
	}
	if positionStore(blueprint.VerbsOf(p.now), b, name) != "" {
		return tableMaker
	}

	state, err := blueprint.StateOf(blueprint.VerbsOf(p.now), o)
	if r, ok := state.(recomputer); err != nil || !ok || !r.Recomputable() {
		return notRecomputable
	}
	if rows := b.Operator(name + stepname.Rows); rows != nil && len(rows.Mirrors) > 0 {
		return tableMaker
	}
	return lookup
}

// compute makes o a reader of the backfill. stored are those of its inputs that have stored rows.
func (p *backfillPlanner) compute(o *dag.OperatorNode, stored []string) error {
	if err := p.computeBypassed(stored); err != nil {
		return err
	}
	p.work.Readers = append(p.work.Readers, o.Name)
	if stream := p.streamToKeep(o); stream != nil {
		p.rejoin(o, stream, p.scanAll(stored))
		return nil
	}

	switch p.kindOf(p.now, o.Name) {
	case tableMaker:
		return p.computeTable(o, p.scanAll(stored))
	case lookup:
		return p.computeLookup(o, p.scanAll(stored))
	default:
		return fmt.Errorf("%s may need the history of %s, and only the current rows are stored",
			p.name(o.Name), p.name(stored[0]))
	}
}

// computeTable empties the state of o. Its stage Rows keeps the keys, for the tombstones of sinks.
func (p *backfillPlanner) computeTable(o *dag.OperatorNode, reason string) error {
	if o.Unpacks {
		return fmt.Errorf("%s passes its results on as a stream", p.name(o.Name))
	}
	verbs := blueprint.VerbsOf(p.now)
	for _, t := range p.parts(o) {
		was := p.before.Operator(t.From)
		if was != nil && was.HasState() && p.kindOf(p.before, makerOf(verbs, p.before, t.From)) != tableMaker {
			return fmt.Errorf("the stored state of %s was not made from tables alone", p.name(t.From))
		}
		var cause string
		if t.Empty && !t.overruled {
			cause = "; " + t.Changes[0].Reason
		}
		*t = Transition{From: t.From, To: t.To, Empty: true, computedAs: tableMaker}
		t.add("", Computed, false, "%s%s", reason, cause)
	}

	p.replaceResults(o)
	p.keepOrder(o)
	return nil
}

// replaceResults makes the table of the results of o a recomputed one.
func (p *backfillPlanner) replaceResults(o *dag.OperatorNode) {
	store := p.computeStore(o)
	rows := transitionTo(p.list, store.Name+stepname.Rows)
	rows.Empty, rows.marking, rows.tables = false, stage.MarkKeys, store.Rows.State.Tables()
	rows.Changes[0].Reason = "its rows are replaced, and passed on once they are complete"
	p.tables[rows.To] = recomputedTable
	p.scan(store.Name)
}

// computeLookup empties the copy of the table that o has. The records that it holds are kept if its
// stream is unchanged, and are a loss otherwise. For a broadcast, the restore checks that there are none.
func (p *backfillPlanner) computeLookup(o *dag.OperatorNode, reason string) error {
	t := transitionTo(p.list, o.Name)
	was, is := p.before.Operator(t.From), p.now.Operator(t.To)
	wasLookup := p.kindOf(p.before, t.From) == lookup
	for i := range blueprint.GraphOf(p.now).Sources {
		// The lookup preloads the rest of such a source, which would overtake the changes read so far.
		s := &blueprint.GraphOf(p.now).Sources[i]
		if s.Awaited && blueprint.Loading(p.before, s.Name) && looksUp(p.now, is, s.Name) &&
			(!wasLookup || !looksUp(p.before, was, s.Name)) {
			return fmt.Errorf("%s has not read its initial rows yet; let the old pipeline finish that", p.name(s.Name))
		}
	}
	switch {
	case was == nil || !was.HasState():
		t.Changes = nil
	case wasLookup && t.apartFromPairs == nil && neededSkips(p.now, was, is) == nil && p.sameStreamSide(was, is):
		*t = Transition{From: t.From, To: t.To, tables: o.Tables, migrate: keepHeldRecords, keepsHeld: true}
	case wasLookup && (t.apartFromPairs != nil || p.sameStreamSide(was, is)):
		*t = Transition{From: t.From, To: t.To, tables: o.Tables, migrate: dropEntries, reentry: p.reenterStream(o, t)}
	case wasLookup && p.losesOnlyHeld(t):
		*t = Transition{From: t.From, To: t.To, tables: o.Tables, migrate: dropEntries, reentry: &reentry{obstacle: misread}}
	case t.continues:
		t.giveUp("both its stream and its table have changed, and it may hold records of the stream")
	}
	t.computedAs = lookup
	t.add("", Computed, false, "%s, and its stream waits for that", reason)
	return nil
}

func looksUp(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, source string) bool {
	_, right := joinSides(o)
	return blueprint.Reaches(b, source, right)
}

// sameStreamSide reports whether two lookups store the records of their streams alike.
func (p *backfillPlanner) sameStreamSide(was, is *blueprint.OperatorBlueprint) bool {
	wasLeft, _ := joinSides(was)
	left, _ := joinSides(is)
	inputs := &paths{from: p.before, to: p.now, stopAtAggregates: true}
	if len(was.Kept) > 0 && prunedNeed(&blueprint.OperatorBlueprint{Kept: was.Kept[:1]}, is) != "" {
		return false // the held records lack a field, and the scan replaces only the table
	}
	return was.Key == is.Key && was.StateArgs[dag.InputArg] == is.StateArgs[dag.InputArg] &&
		inputs.sameInputs(wasLeft, left)
}

func keepHeldRecords(_, _ time.Time) verb.Migration {
	queue := keyed.QueueTable().Name
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) { return e.Value, e.Table == queue, nil }}
}
