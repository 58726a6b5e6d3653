package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Of the rows that share a key, the latest wins. These rules keep that order through an edit.

// keptLatest reports whether o keeps the latest row of each key, and has done so before.
func (p *backfillPlanner) keptLatest(o *dag.OperatorNode) bool {
	was, is := p.before.Operator(transitionTo(p.list, o.Name).From), p.now.Operator(o.Name)
	return o.Compiled.Traits.LatestWins && was != nil && was.StateKind == is.StateKind &&
		was.Step.SameResults(is.Step)
}

// mayShareKeys reports whether the results of o depend on the order of its rows.
func mayShareKeys(o *dag.OperatorNode) bool {
	return o.Compiled.Traits.LatestWins && !o.Compiled.Traits.UniqueKey && o.Key != nil
}

// keepOrder lets the rows of a computed reader keep their places. It warns if the job lacks their order.
func (p *backfillPlanner) keepOrder(o *dag.OperatorNode) {
	if !mayShareKeys(o) {
		return
	}

	t := transitionTo(p.list, o.Name)
	stored := p.keptLatest(o) && !p.before.InFlight // the scan replaces changes that o has not seen
	if stored {
		t.Empty, t.tables, t.migrate = false, o.Tables, dropEntries
		t.places = new(keptPlaces)
		p.work.Version = backfill.SecondVersion
	}

	if !stored || !p.sameOrigins(p.before.Operator(t.From).From[0], o.From[0]) {
		t.warn("", Computed, "if several rows of "+p.name(stepname.Owner(tableOf(p.now, o.From[0])))+
			" share a key, an older one may win, because the job has not stored their order")
	}
}

// sameOrigins reports whether a key means the same row in a stored stream and in a current one.
func (p *backfillPlanner) sameOrigins(was, is string) bool {
	table := tableOf(p.now, is)
	if table == "" || !p.sameTable(was, is) {
		return false
	}
	if p.tables[table] != recomputedTable {
		return p.tables[table] == keptTable
	}

	verbs, former := blueprint.VerbsOf(p.now), transitionTo(p.list, table).From
	did, does := p.before.Operator(makerOf(verbs, p.before, former)), p.now.Operator(makerOf(verbs, p.now, table))
	were, are := did.From, does.From
	if stream := transitionTo(p.list, does.Name).stream; stream != nil { // its rows keep their identities
		were, are = blueprint.Sides(did)[1-stream.side], blueprint.Sides(does)[1-stream.side]
	}
	return p.sameKeyLayout(p.before.Operator(former), p.now.Operator(table)) && did.KeyMeans == does.KeyMeans &&
		slices.EqualFunc(were, are, p.sameOrigins)
}

// ageRows makes the stored rows older than all new ones where a source gets another clock, because the
// times of two clocks cannot be compared.
func ageRows(before, now *blueprint.Blueprint, list []Transition) {
	g := blueprint.GraphOf(now)
	if g == nil {
		return
	}

	for i := range list {
		t := &list[i]
		owner := stepname.Owner(t.To)
		restored := t.continues || t.computedAs != notRecomputable
		if !restored || !changesClock(before, now, owner) {
			continue
		}

		if rows := g.RowsOf(owner); t.To == owner+stepname.Rows && rows != nil && rows.Dates != nil {
			t.migrateFirst(stage.AgeDates)
		}
		if o := g.Operator(t.To); o != nil && o.Compiled.Traits.LatestWins {
			t.ageLatest()
			t.warnOfDatedPairs(o)
		}
	}
}

func (t *Transition) ageLatest() {
	t.migrateFirst(latest.Age)
	t.note("its stored rows count as older than all new ones")
	if t.places != nil {
		t.places.aged = true
	}
	if t.finals != nil {
		t.finals.aged = true
	}
}

// warnOfDatedPairs warns of the times that a join has stored with the records of a stream.
func (t *Transition) warnOfDatedPairs(o *dag.OperatorNode) {
	if mayShareKeys(o) && o.Key.Tagging.Dating != nil {
		t.warn("", verb.Kept, "the records that its join has stored keep their former timestamps; if one finds "+
			"a new partner and several rows share a key, an older row may win")
	}
}

// changesClock reports whether the visible timestamps of a stream come from another clock. The loss of
// an event time counts too, because the waiting records are then carried, and their versions age.
func changesClock(before, now *blueprint.Blueprint, stream string) bool {
	return slices.ContainsFunc(blueprint.GraphOf(now).Sources, func(s dag.SourceNode) bool {
		had, known := blueprint.ShowedEventTime(before, s.Name)
		changes := known && had != s.ShowsEventTime() || blueprint.ChangesEventTime(before, now, s.Name)
		timed, _ := blueprint.HadEventTime(before, s.Name)
		loses := timed && !s.Time.IsEventTime()
		return (changes || loses) && blueprint.Reaches(now, s.Name, []string{stream})
	})
}

// migrateFirst puts a verb.Migration.Value before the migration of t.
func (t *Transition) migrateFirst(value func(verb.Entry) ([]byte, bool, error)) {
	first, rest := verb.Migration{Value: value}, t.migrate
	t.migrate = func(stored, now time.Time) verb.Migration {
		if rest == nil {
			return first
		}
		return migration.Chain(first, rest(stored, now))
	}
}
