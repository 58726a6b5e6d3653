package aggregate

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// This file makes Layout a verb.State. It lists the tables of the state, shows their entries, and
// tells whether stored state can continue after an edit.

// queue describes the table of timers and waiting records. Only an aggregate with a TTL by event
// time or with final_at writes to it. Any other aggregate can still find records there after an
// edit has removed such a TTL; see draining.go.
var queue = keyed.QueueTable()

// Tables implements verb.State. The state has the entries of the keys, the values that distinct
// fields have seen, the mark of each key group if keys expire, and the queue. Unchecked saves the
// test, at each write, that a key belongs to its key group.
func (l *Layout) Tables() []verb.TableSpec {
	tables := []verb.TableSpec{{Name: valuesTable, Render: l.render, Unchecked: true}}
	for _, field := range l.distinctFields() {
		name := l.seenPlaceOf(field).table
		if !slices.ContainsFunc(tables, func(t verb.TableSpec) bool { return t.Name == name }) {
			tables = append(tables, verb.TableSpec{Name: name, Keys: verb.CompositeKeys, Hidden: true, Unchecked: true})
		}
	}
	if l.Life != nil {
		tables = append(tables, verb.TableSpec{Name: l.Life.table(), Keys: verb.GroupKey, Merge: Earlier, Unchecked: true})
	}

	// "weir state" shows the queue only with a TTL by event time or with final_at. If rows become
	// final (l.Final), the queue has a timer for each key. Otherwise it is usually empty
	// (Occasional).
	waiting := queue
	waiting.Hidden, waiting.Occasional = !l.Life.counts(EventTime), !l.Final
	return append(tables, waiting)
}

// render shows the entry of a key as JSON. The result is empty for a key that has expired by
// processing time.
func (l *Layout) render(e verb.Entry, group verb.GroupValues) (verb.Rendered, error) {
	if l.Over(e.Value, group[l.Clock()]) {
		return verb.Rendered{}, nil
	}
	text, err := l.AppendJSON(make([]byte, 0, 32*len(l.Fields)), e.Value)
	return verb.Rendered{JSON: text, LastRecord: l.LastRecord(e.Value)}, err
}

// Compare implements verb.Comparer. It tells what an edit does to each stored field, and whether
// the entries need a Migration. They do if their bytes have another layout, if the fields have
// another order, or if a field is dropped or converted. A converted field may have a value that
// does not fit its new type, which only the restore can find out (MayRefuse).
func (l *Layout) Compare(stored verb.State) verb.Comparison {
	was, ok := stored.(*Layout)
	if !ok || !was.hasKnownForm() {
		return verb.Comparison{Refusal: verb.UnknownFormat}
	}
	// The option final_at gives each key a fixed end, its deadline. An edit of that option may not
	// fit the timers that the stored keys have.
	if refusal := l.DeadlineRefusal(was.DeadlineState, was.Life != nil); refusal != "" {
		return verb.Comparison{Refusal: refusal}
	}

	edit := accumulate.Edit{Where: "for the stored keys", Fate: fateOf}
	sources, changes := edit.Compare(was.shared(), l.shared())
	c := verb.Comparison{Fields: changes}
	rewrites := func(f verb.FieldChange) bool { return f.Fate != verb.Kept && f.Fate != verb.New }
	if was.Bytes() != l.Bytes() || !slices.IsSorted(sources) || slices.ContainsFunc(c.Fields, rewrites) {
		c.Migrate = func(stored, now time.Time) verb.Migration { return NewMigration(was, l).start(stored, now) }
		c.MayRefuse = slices.ContainsFunc(c.Fields, func(f verb.FieldChange) bool { return f.Fate == verb.Migrated })
	}
	// Closes is true with final_at. That option is stored as a TTL of one millisecond, so the note
	// about a changed TTL would mislead.
	if l.Closes() && !was.Closes() {
		c.Notes = []string{"keys now become final; a stored key stays unless it gets another record in time"}
	} else if note := lifetimeChange(was.Life, l.Life); note != "" {
		c.Notes = []string{note}
	}
	if was.Form != l.Form && was.encoding() != l.encoding() {
		c.Notes = append(c.Notes, "its entries are converted to the layout of this version")
	}
	return c
}

// start returns m as the callbacks that a restore runs. stored is when the state was stored, and
// now is the current time. A new TTL counts from one of the two; see Since.
func (m *Migration) start(stored, now time.Time) verb.Migration {
	m.Since(stored, now)
	started := verb.Migration{
		Value: func(e verb.Entry) ([]byte, bool, error) { return m.Value(e.Table, e.Group, e.Key, e.Value) },
	}
	started.Targets = m.seen.targets
	if m.seen.union != nil {
		started.Finish = m.seen.finish
		started.Scratch = func(dir string) { m.seen.union.dir = dir }
	}
	if table, value := m.Clock(); value != nil {
		started.Initial = verb.GroupValues{table: value}
	}
	return started
}

// fateOf tells what becomes of a stored field that a new one continues; see fit.go.
func fateOf(was, is accumulate.Field) verb.Fate {
	switch Field(was).Fits(Field(is)) {
	case Never:
		return verb.Incompatible
	case Checked:
		return verb.Migrated
	}
	return verb.Kept
}

// lifetimeChange describes the effect of a changed TTL. It returns "" if the TTL is the same.
func lifetimeChange(was, is *Lifetime) string {
	switch {
	case was == nil && is == nil, was != nil && is != nil && *was == *is:
		return ""
	case was == nil:
		return fmt.Sprintf("keys now have a TTL of %s, which starts again for all stored keys", is.inMessage())
	case is == nil:
		return fmt.Sprintf("keys no longer expire; the TTL was %s", was.inMessage())
	}
	return fmt.Sprintf("the TTL was %s and is now %s, also for stored keys", was.inMessage(), is.inMessage())
}
