package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// A backfill normally empties a reader, and fills it from tables. A regular join of orders with the
// table shops cannot be emptied, because only the join has the past orders. If an edit changes just
// the side of the shops, the join keeps its orders, drops the rest, and matches them with the
// scanned shops again.
//
// ../../doc.go defines "backfill".

// streamToKeep returns the action that keeps the stream side of the join o, or nil. The join must
// have stored every record of the stream with all columns that it now needs. So no row may expire,
// and the edit must leave that side as it is.
func (p *planner) streamToKeep(o *dag.OperatorNode) *action.KeepStream {
	join, ok := o.Compiled.State.(action.Rejoiner)
	// With Unpacks, the readers would take the recomputed results for new events. With MakesFinal,
	// rows leave the join, and their results could not be made again.
	if !ok || o.Unpacks || o.Compiled.MakesFinal {
		return nil
	}

	from := p.list.To(o.Name).From
	// ok is true if both the stored and the new join keep all records of the stream on that side.
	side, ok := join.RejoinedSide(p.storedState(from))
	if !ok {
		return nil
	}

	was, is := p.before.Operator(from), p.now.Operator(o.Name)
	expired := p.followsExpiry(p.before, from) || p.followsExpiry(p.now, o.Name)
	// Expired rows and pruned columns are missing from the stored side or from the scan. A join
	// that has a sorted copy (Copied) is refused too, because only the original would get the
	// action KeepStream, and the copy would lose its stream; see sorted_copies.go.
	if expired || was.Copied || is.Copied || p.lacksPruned(was, is, side) {
		return nil
	}
	if p.storesAlike(was, is, side) {
		return &action.KeepStream{Join: join, Side: side}
	}
	return nil
}

// replaysStream reports whether o is a new join of a table with a stream that a rebuild reads from
// its beginning. The current rows of the table then determine its results. before.Saved is true in
// a rebuild. No source of the stream may continue from stored offsets, unless it is a table.
func (p *planner) replaysStream(o *dag.OperatorNode) bool {
	join, ok := o.Compiled.State.(action.Rejoiner)
	// The join must be new, so its transition has no From, and it must emit no final rows.
	if !ok || !p.before.Saved || p.list.To(o.Name).From != "" || o.Compiled.MakesFinal {
		return false
	}
	// There is no stored state, so the join is compared with itself. ok then tells whether it is a
	// kind of join that keeps its whole stream.
	side, ok := join.RejoinedSide(o.Compiled.State)
	if !ok || p.now.Operator(o.Name).Copied || p.followsExpiry(p.now, o.Name) {
		return false
	}
	return !slices.ContainsFunc(p.now.Graph().Sources, func(s dag.SourceNode) bool {
		resumes := s.Rows == nil && p.before.Resumes(s.Name)
		return resumes && p.now.Reaches(s.Name, o.InputsBySide()[side])
	})
}

// storesAlike reports whether two joins get the same rows on one side, and store them under the
// same keys. It reports false if the stored input had a sorted copy. StateArgs has the description
// of each side's columns.
func (p *planner) storesAlike(was, is *blueprint.OperatorBlueprint, side int) bool {
	were, are := was.Sides()[side], is.Sides()[side]
	if inspect.CopiedInputs(p.before, &blueprint.OperatorBlueprint{From: were}) != nil {
		return false
	}

	// An unchanged key expression can still give other bytes, after a change of the input's format
	// (Reformatted) or of the declared type of a time.
	keys := diff.CompareKeys(p.before, p.now, was, is)
	if keys.Differ || keys.Reformatted != "" || diff.ChangedTimeForm(p.before, p.now, was, is) != "" {
		return false
	}

	inputs := &diff.Paths{From: p.before, To: p.now, StopAtAggregates: true}
	return was.StateArgs[inspect.InputArgs[side]] == is.StateArgs[inspect.InputArgs[side]] && inputs.SameInputs(were, are)
}

// lacksPruned reports whether the new join needs something that the stored one has left out: a
// column of the given side, or input rows that a shortcut has skipped (OfInput). The field Kept of
// a blueprint lists the stored columns of each side, and WithShortcutFields removes from it those
// that shortcuts drop. Setting the other side's Kept to nil, which means all columns, takes that
// side out of the comparison.
func (p *planner) lacksPruned(was, is *blueprint.OperatorBlueprint, side int) bool {
	stored, successor := diff.WithShortcutFields(*was, *is, p.now)
	stored.Kept = slices.Clone(stored.Kept)
	if other := 1 - side; other < len(stored.Kept) {
		stored.Kept[other] = nil
	}
	return diff.PrunedNeed(stored, successor) != "" ||
		slices.ContainsFunc(diff.NeededSkips(p.now, was, is), (*skip.Rows).OfInput)
}

// rejoin computes the results of o from its stored stream and the scan of its table. It first
// empties o and its stages, and then lets o continue with a migration that keeps only the stream.
// reason is for the user.
func (p *planner) rejoin(o *dag.OperatorNode, stream *action.KeepStream, reason string) {
	for _, t := range p.stepsOf(o) {
		t.StartEmpty(action.Recompute{As: action.TableMaker})
		t.Report(decision.Computed, "%s, and from the records that it has stored", reason)
	}

	t := p.list.To(o.Name)
	// StartEmpty has withdrawn the usual actions of a step that continues, so add them again. They
	// keep its key form, move its entries between key groups, and choose the watermarks of new
	// sources.
	t.Empty = false
	t.Do(
		action.Continue{KeyForm: p.before.Operator(t.From).KeyForm},
		action.Regroup{Tables: o.Tables},
		action.ResumeClocks{Sources: inspect.SourcesOf(p.before, t.From)},
		// A backfill normally drops the in-flight records of a reader that it computes. Here such a
		// record may belong to the stream, and no scan would bring it back.
		action.RefuseInFlight{},
		stream,
	)
	// The restore filters the stored entries, so that only the stream is left. The note tells the user
	// to stop the job gracefully, because RefuseInFlight fails the restore if a record is in flight.
	migrateFirst(t, stream.Join.KeepStream)
	t.Note(decision.NeedsStop)

	p.work.Version = backfill.SecondVersion
	// The table of the results keeps its keys, so that a sink gets a tombstone for each key that has
	// no new row.
	p.replaceResults(o)
}
