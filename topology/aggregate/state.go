package aggregate

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// queue describes the table of timers and waiting records. Without a TTL by event time, no checkpoint
// has any; see draining.
var queue = keyed.QueueTable()

// Tables implements verb.State.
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

	waiting := queue
	waiting.Hidden, waiting.Occasional = !l.Life.counts(EventTime), !l.Final
	return append(tables, waiting)
}

func (l *Layout) render(e verb.Entry, group verb.GroupValues) (verb.Rendered, error) {
	if l.Over(e.Value, group[l.Clock()]) {
		return verb.Rendered{}, nil
	}
	text, err := l.AppendJSON(make([]byte, 0, 32*len(l.Fields)), e.Value)
	return verb.Rendered{JSON: text, LastRecord: l.LastRecord(e.Value)}, err
}

// Compare implements verb.Comparer.
func (l *Layout) Compare(stored verb.State) verb.Comparison {
	was, ok := stored.(*Layout)
	if !ok || !was.hasKnownForm() {
		return verb.Comparison{Refusal: verb.UnknownFormat}
	}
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
