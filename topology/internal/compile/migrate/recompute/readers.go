package recompute

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// This file plans the backfill of one reader. A table maker is an operator whose state follows from
// the current rows of its tables, and whose results are a stored table too. What a reader keeps
// depends on its kind:
//
//	a table maker, such as a count over a table  starts empty; its results are replaced
//	a lookup                                     gets its table again; its waiting records stay
//	a join of a stream with a table              keeps its stream; see joins.go
//
// windows.go handles windows over a table. Any other reader may depend on past changes, which no
// table stores, and is an obstacle.
//
// ../../doc.go defines "lookup", "backfill", "stage" and "shortcut".

// A scan replaces the table of a lookup, but not the records of its stream that the lookup holds.
const recomputedLookupKeepsItsStream decision.Rule = "RecomputedLookupKeepsItsStream"

// recomputer is a verb.State that tells whether the current rows of its tables determine it.
type recomputer interface {
	Recomputable() bool
}

// kindOf classifies the operator of b that is called name. An operator can be recomputed only if
// its state follows from the current rows of its tables. It is then a table maker if it has a stage
// Rows that mirrors its state, and otherwise a lookup. An operator also counts as a table maker if
// the next operator stores its results for it; see positionStore.
func (p *planner) kindOf(b *blueprint.Blueprint, name string) action.ReaderKind {
	o := b.Operator(name)
	if o == nil {
		return action.NotRecomputable
	}
	if positionStore(p.now.Verbs(), b, name) != "" {
		return action.TableMaker
	}

	state, err := blueprint.StateOf(p.now.Verbs(), o)
	if r, ok := state.(recomputer); err != nil || !ok || !r.Recomputable() {
		return action.NotRecomputable
	}
	if rows := b.Operator(name + stepname.Rows); rows != nil && len(rows.Mirrors) > 0 {
		return action.TableMaker
	}
	return action.Lookup
}

// compute makes o a reader of the backfill, or returns why the current rows of its tables are not
// enough for that. stored lists the inputs of o that have stored rows.
func (p *planner) compute(o *dag.OperatorNode, stored []string) error {
	if err := p.computeBypassed(stored); err != nil {
		return err
	}
	p.work.Readers = append(p.work.Readers, o.Name)
	if stream := p.streamToKeep(o); stream != nil {
		p.rejoin(o, stream, p.scanAll(stored))
		return nil
	}

	// A new join of a table with a stream that a rebuild reads from its beginning is computed like
	// a table maker.
	if p.replaysStream(o) {
		p.work.Version = backfill.SecondVersion
		return p.computeTable(o, p.scanAll(stored))
	}
	switch p.kindOf(p.now, o.Name) {
	case action.TableMaker:
		return p.computeTable(o, p.scanAll(stored))
	case action.Lookup:
		return p.computeLookup(o, p.scanAll(stored))
	default:
		reader, input := p.name(o.Name), p.name(stored[0])
		if input == reader { // a script has one name for a join and the steps that prepare its input
			input = "its input"
		}
		return fmt.Errorf("%s may need the history of %s, and only the current rows are stored", reader, input)
	}
}

// computeTable empties the state of a table maker o. Its stage Rows keeps the keys, for the
// tombstones of sinks. It fails if the readers of o see its table as a stream, because they would
// treat the recomputed rows as new events. It also fails if a scan cannot replace the stored state.
// reason tells the user where the state comes from.
func (p *planner) computeTable(o *dag.OperatorNode, reason string) error {
	if o.Unpacks {
		return fmt.Errorf("%s passes its results on as a stream", p.name(o.Name))
	}
	verbs := p.now.Verbs()
	for _, t := range p.stepsOf(o) {
		was := p.before.Operator(t.From)
		// The stored step was of another kind, such as an aggregate over a stream. Emptying it
		// would lose state that no table can provide.
		if was != nil && was.HasState() && p.kindOf(p.before, makerOf(verbs, p.before, t.From)) != action.TableMaker {
			return fmt.Errorf("the stored state of %s was not made from tables alone", p.name(t.From))
		}
		// If the step was to start empty because its state or its key did not fit, the message
		// keeps that reason. It omits the reason of a loss that Transition.GiveUp has added for
		// another cause.
		var cause string
		if t.Empty && !t.History.GivenUp {
			cause = "; " + t.Changes[0].Reason
		}
		t.StartEmpty(action.Recompute{As: action.TableMaker})
		t.Report(decision.Computed, "%s%s", reason, cause)
	}

	p.replaceResults(o)
	p.keepOrder(o)
	return nil
}

// replaceResults makes the table of the results of o a recomputed one. The table drops its rows,
// but keeps their keys (MarkKeys), so that sinks get a tombstone for each key that has no new row.
func (p *planner) replaceResults(o *dag.OperatorNode) {
	store := p.computeStore(o)
	rows := p.list.To(store.Name + stepname.Rows)
	rows.Empty = false // computeTable has set it, but the restore must read the rows to get their keys
	rows.Do(action.MarkRows{Marking: stage.MarkKeys}, action.Regroup{Tables: store.Rows.State.Tables()})
	rows.Changes[0].Reason = "its rows are replaced, and passed on once they are complete"
	p.tables[rows.To] = recomputedTable
	p.scan(store.Name)
}

// computeLookup empties the copy of the table that o has, for a scan to fill it again. No scan can
// replace the records of the stream that wait in o, so most of the code decides on those.
func (p *planner) computeLookup(o *dag.OperatorNode, reason string) error {
	t := p.list.To(o.Name)
	was, is := p.before.Operator(t.From), p.now.Operator(t.To)
	wasLookup := p.kindOf(p.before, t.From) == action.Lookup
	for i := range p.now.Graph().Sources {
		// A lookup reads the source of its table to the end before it takes records of its stream
		// (Awaited). It can also make the source preload, so that its initial rows are due before
		// all other records. Suppose that the old job has read only some of those rows, and o did
		// not look the source up before. The remaining rows would then overtake the ones that were
		// read earlier and still wait at their event times.
		s := &p.now.Graph().Sources[i]
		if s.Awaited && p.before.Loading(s.Name) && looksUp(p.now, is, s.Name) &&
			(!wasLookup || !looksUp(p.before, was, s.Name)) {
			return fmt.Errorf("%s has not read its initial rows yet; let the old pipeline finish that", p.name(s.Name))
		}
	}
	// Replace withdraws all earlier actions and losses. Regroup must come back, so that the entries
	// can follow a change in the number of key groups.
	regroup := action.Regroup{Tables: o.Tables}
	switch {
	// The lookup is new, so no record waits in it. The report below replaces its earlier ones.
	case was == nil || !was.HasState():
		t.Changes = nil
	// Only the table has changed, so the records stay in the queue. That is not possible if their
	// stored keys may no longer fit. History.ApartFromPairs marks a step whose records are valid
	// but need new keys. diff.NeededSkips returns what the stored lookup has omitted from its state
	// and the new one needs.
	case wasLookup && t.History.ApartFromPairs == nil && diff.NeededSkips(p.now, was, is) == nil &&
		p.sameStreamSide(was, is):
		t.Replace(regroup, action.Migrate{Start: keepHeldRecords}, action.KeepHeldRecords{})
	// The records are valid, but their keys may differ, as after an edit of ON; see lookups.go.
	case wasLookup && (t.History.ApartFromPairs != nil || p.sameStreamSide(was, is)):
		t.Replace(regroup, action.DropEntries(), p.reenterStream(o, t))
	// The records would not fit, but a broadcast lookup seldom holds any (losesOnlyHeld). So the edit
	// is accepted, and Obstacle makes the restore fail with that reason if it finds one.
	case wasLookup && p.losesOnlyHeld(t):
		t.Replace(regroup, action.DropEntries(), &action.Reenter{Obstacle: action.Misread})
	// The records are lost. A step that does not continue has reported its loss already.
	case t.Continues():
		t.GiveUp(recomputedLookupKeepsItsStream,
			"both its stream and its table have changed, and it may hold records of the stream")
	}
	t.Do(action.Recompute{As: action.Lookup})
	t.Report(decision.Computed, "%s, and its stream waits for that", reason)
	return nil
}

// looksUp reports whether a source feeds the right side of o, which is the table of a lookup.
func looksUp(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, source string) bool {
	_, right := inspect.JoinSides(o)
	return b.Reaches(source, right)
}

// sameStreamSide reports whether two lookups store the records of their streams alike: under the
// same key, with the same columns (dag.InputArg), and downstream of the same steps. With
// optimizer.prune_state, a stored record may have only the fields in was.Kept[0], so those must
// include all that the new lookup reads.
func (p *planner) sameStreamSide(was, is *blueprint.OperatorBlueprint) bool {
	wasLeft, _ := inspect.JoinSides(was)
	left, _ := inspect.JoinSides(is)
	inputs := &diff.Paths{From: p.before, To: p.now, StopAtAggregates: true}
	if len(was.Kept) > 0 && diff.PrunedNeed(&blueprint.OperatorBlueprint{Kept: was.Kept[:1]}, is) != "" {
		// The waiting records lack a field that the new lookup needs, and the scan replaces only
		// the table.
		return false
	}
	return was.Key == is.Key && was.StateArgs[dag.InputArg] == is.StateArgs[dag.InputArg] &&
		inputs.SameInputs(wasLeft, left)
}

// keepHeldRecords returns the migration that drops all entries of a lookup but its queue.
func keepHeldRecords(_, _ time.Time) verb.Migration {
	queue := keyed.QueueTable().Name
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) { return e.Value, e.Table == queue, nil }}
}

// An operator is bypassed if a shortcut lets it store nothing, because no two rows of its source
// have the same key in it. Its table is then empty. Whenever an edit needs its rows, a backfill
// computes the operator from the table of the source.

// computeBypassed computes the bypassed operators among some streams, whose reader needs a scan.
func (p *planner) computeBypassed(streams []string) error {
	for _, stream := range streams {
		o := p.now.Graph().Operator(stream)
		if o == nil || p.tables[stream+stepname.Rows] != keptTable {
			continue
		}
		if was := p.before.Operator(p.list.To(stream).From); was != nil && was.Bypassed {
			if err := p.compute(o, o.From); err != nil {
				return err
			}
		}
	}
	return nil
}
