package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Of the rows that share a key, the latest wins. These rules keep that order through an edit.
//
// A last_row operator gives a table the key of a sink, such as the email of a user. Two edits could
// let the wrong user win. A backfill sends the rows in another order, so keepOrder saves their
// places: their positions in the order of changes. A new event time makes stored and new times
// incomparable, so ageRows declares all stored rows older.
//
// An edit may change which rows compete for a key. A row that passes a filter that it failed before
// counts as changed at its last real change. A row that a changed join or aggregate adds is older
// than all others. A final row is as old as before, so it wins if the edit filters out the later
// rows, and it has null in a new column. A row whose change still waits for the watermark is as old
// as it is without that change.
//
// ../../doc.go defines "backfill".

// keptLatest reports whether o is a last_row operator (LatestWins), and its stored step was one too
// with the same options and columns. The keys of the two may differ.
func (p *planner) keptLatest(o *dag.OperatorNode) bool {
	was, is := p.before.Operator(p.list.To(o.Name).From), p.now.Operator(o.Name)
	return o.Compiled.Traits.LatestWins && was != nil && was.StateKind == is.StateKind &&
		was.Step.SameResults(is.Step)
}

// mayShareKeys reports whether the results of o depend on the order of its rows. That is so for a
// last_row operator (LatestWins) with a new key that is not known to be unique.
func mayShareKeys(o *dag.OperatorNode) bool {
	return o.Compiled.Traits.LatestWins && !o.Compiled.Traits.UniqueKey && o.Key != nil
}

// keepOrder lets the rows of a computed last_row operator keep their places. The restore reads the
// places from the operator's stored entries, and drops the entries only afterwards. So keepOrder
// clears Transition.Empty, which would discard them unread, and adds Regroup, so that they follow a
// change in the number of key groups. It warns if the stored places are missing or do not apply,
// because an older row may then win.
func (p *planner) keepOrder(o *dag.OperatorNode) {
	if !mayShareKeys(o) {
		return
	}

	t := p.list.To(o.Name)
	// With records in flight, the table may have changes that o has not seen. The stored places
	// would then be outdated.
	stored := p.keptLatest(o) && !p.before.InFlight
	if stored {
		t.Empty = false
		t.Do(action.Regroup{Tables: o.Tables}, action.DropEntries(), new(action.KeepPlaces))
		p.work.Version = backfill.SecondVersion
	}

	if !stored || !p.sameOrigins(p.before.Operator(t.From).From[0], o.From[0]) {
		t.Warn("", decision.Computed, "if several rows of "+p.name(stepname.Owner(inspect.TableOf(p.now, o.From[0])))+
			" share a key, an older one may win, because the job has not stored their order")
	}
}

// sameOrigins reports whether each row has the same key in the stored stream was and in the current
// stream is. A saved place names its row by that key, such as the ID of the user, so only then does
// it apply.
//
// That holds for a table that keeps its rows. A recomputed table, such as the results of a join,
// must make its keys as before, from inputs for which the same holds.
func (p *planner) sameOrigins(was, is string) bool {
	table := inspect.TableOf(p.now, is)
	if table == "" || !p.sameTable(was, is) {
		return false
	}
	if p.tables[table] != recomputedTable {
		return p.tables[table] == keptTable
	}

	// did and does are the stored and the new operator that make the table.
	verbs, former := p.now.Verbs(), p.list.To(table).From
	did, does := p.before.Operator(makerOf(verbs, p.before, former)), p.now.Operator(makerOf(verbs, p.now, table))
	were, are := did.From, does.From
	stream := action.Get[*action.KeepStream](p.list.To(does.Name).Actions)
	// A join that keeps its stored stream also keeps the keys of that side, so only the side of the
	// table is compared.
	if stream != nil {
		were, are = did.Sides()[1-stream.Side], does.Sides()[1-stream.Side]
	}
	return p.sameKeyLayout(p.before.Operator(former), p.now.Operator(table)) && did.KeyMeans == does.KeyMeans &&
		slices.EqualFunc(were, are, p.sameOrigins)
}

// ageRows makes the stored rows older than all new ones where a source gets another clock, because
// the times of two clocks cannot be compared.
func ageRows(before, now *blueprint.Blueprint, list decision.List) {
	g := now.Graph()
	if g == nil {
		return
	}

	for i := range list {
		t := &list[i]
		owner := stepname.Owner(t.To)
		// A reader that a backfill computes counts too, because it may save places or final rows.
		restored := t.Continues() || t.ComputedAs() != action.NotRecomputable
		if !restored || !changesClock(before, now, owner) {
			continue
		}

		// A table before a last_row operator stores the time of each row (Dates), which must age
		// too.
		if rows := g.RowsOf(owner); t.To == owner+stepname.Rows && rows != nil && rows.Dates != nil {
			migrateFirst(t, stage.AgeDates)
		}
		if o := g.Operator(t.To); o != nil && o.Compiled.Traits.LatestWins {
			ageLatest(t)
			warnOfDatedPairs(t, o)
		}
	}
}

// ageLatest makes the rows of a last_row operator older than all new ones, also those that a
// backfill saves.
func ageLatest(t *decision.Transition) {
	migrateFirst(t, latest.Age)
	t.Note("its stored rows count as older than all new ones")
	if places := action.Get[*action.KeepPlaces](t.Actions); places != nil {
		places.Aged = true
	}
	if finals := action.Get[*action.KeepFinalRows](t.Actions); finals != nil {
		finals.Aged = true
	}
}

// warnOfDatedPairs warns if o orders the results of a join by a time that is part of their keys
// (Dating). That time comes from the stream records in the join, which ageRows does not change.
func warnOfDatedPairs(t *decision.Transition, o *dag.OperatorNode) {
	if mayShareKeys(o) && o.Key.Tagging.Dating != nil {
		t.Warn("", verb.Kept, "the records that its join has stored keep their former timestamps; if one finds "+
			"a new partner and several rows share a key, an older row may win")
	}
}

// changesClock reports whether the edit gives the records of a stream their timestamps from another
// clock. A source "shows" its event time if results have that time as their Kafka timestamp.
//
// It is also true if a source loses an event time that it never showed, although its results keep
// their timestamps. Records may be waiting in the state at that edit. When last_row processes them,
// it ages them, which makes them older than all new rows (latest.Version.Of). If the stored rows
// were not aged too, they would win over those records, which came after them.
func changesClock(before, now *blueprint.Blueprint, stream string) bool {
	return slices.ContainsFunc(now.Graph().Sources, func(s dag.SourceNode) bool {
		had, known := before.ShowedEventTime(s.Name)
		// The source starts or ceases to show its event time, or takes that time from elsewhere.
		changes := known && had != s.ShowsEventTime() || blueprint.ChangesEventTime(before, now, s.Name)
		timed, _ := before.HadEventTime(s.Name)
		loses := timed && !s.Time.IsEventTime()
		return (changes || loses) && now.Reaches(s.Name, []string{stream})
	})
}

// migrateFirst makes the restore pass each entry of t through value, before any migration that t
// already has. value returns the new value, and whether to keep the entry.
func migrateFirst(t *decision.Transition, value func(verb.Entry) ([]byte, bool, error)) {
	first := func() verb.Migration { return verb.Migration{Value: value} }
	t.Do(action.Get[action.Migrate](t.Actions).After(first))
}
