package convert

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// Each stored entry passes three stations:
//
//	migration  changes its value, as by adding an empty sum beside a count
//	regroup    computes its key group again, if the job now has 256 groups in place of 128
//	marker     marks a row of a table as not yet scanned, if a backfill starts
//
// Each may do nothing. A "table" in an entry is a named part of the step's state, such as its
// queue.
//
// ../../doc.go defines "backfill".

// Converter turns the stored state of one operator into the state of the current pipeline. It
// migrates values, and moves entries to another number of key groups. One goroutine uses it.
type Converter struct {
	// from and to are the stored and the new number of key groups. taken is when the state was
	// stored. tables describes the parts of the new state.
	from, to  int
	taken     time.Time
	tables    []verb.TableSpec
	migration verb.Migration
	// shared holds the values that Finish gives to every key group.
	shared verb.GroupValues
	// regroupers holds the Regrouper of each table that is being rebuilt. A table with
	// verb.MixedKeys gets one at its first entry if the key groups change. New and mergeIntoQueue
	// can add one for the queue.
	regroupers map[string]verb.Regrouper
	// marker prepares the converted entries of a table for a backfill. It may be nil.
	marker *stage.Marker
	// scratch is the directory for temporary files, or "" for that of the system.
	scratch string
}

// New returns the converter for the step of t, whose actions set up the three stations. from and to
// are the stored and the new number of key groups. stored is the time of the checkpoint, and now is
// the current time.
func New(t *decision.Transition, from, to int, stored, now time.Time) *Converter {
	c := &Converter{
		from: from, to: to, taken: stored, tables: action.Get[action.Regroup](t.Actions).Tables,
		shared: verb.GroupValues{}, regroupers: map[string]verb.Regrouper{},
	}
	if start := action.Get[action.Migrate](t.Actions).Start; start != nil {
		c.migration = start(stored, now)
		// Initial has the first value of each new table that has one entry in every key group.
		maps.Copy(c.shared, c.migration.Initial)
	}
	c.migration = withWaitingRecords(t.Waiting(), c.migration)
	// If a source gets another clock, the times of its queued records cannot be compared with new
	// ones. Those records are "carried": they move before all new records (keyed/carried.go). That
	// applies to the step's own queue (Waiting), and to those that it takes over (Inherited). The
	// action Resort gives queued records new sort keys. In both cases, the queue is rebuilt even if
	// the key groups stay the same.
	carries := t.Waiting().IsCarried() || slices.ContainsFunc(t.Inherited(), (*action.WaitingRecords).IsCarried)
	if resort := action.Get[action.Resort](t.Actions).Keys; carries || resort != nil {
		c.regroupers[keyed.QueueTable().Name] = keyed.Requeuing{Carries: carries, Resort: resort}.Regrouper(to)
	}
	// KeepMarks is the default: the edit neither starts nor ends a scan of this step's table.
	if t.Marking() != stage.KeepMarks {
		c.marker = stage.NewMarker(t.Marking())
	}
	return c
}

// UseScratch makes c keep its temporary files in dir, and not in the system's directory for those.
func (c *Converter) UseScratch(dir string) {
	c.scratch = dir
	migration.OfferScratch(c.migration, dir)
}

// Convert calls emit for each entry that e becomes. Entries must arrive in the order of their
// tables' names, key groups and keys. A value that cannot be migrated gives a *migration.Error.
func (c *Converter) Convert(e verb.Entry, emit func(verb.Entry) error) error {
	return c.convert(e, c.marking(emit))
}

// marking returns a function that passes each entry through c.marker, if there is one, and then to
// emit.
func (c *Converter) marking(emit func(verb.Entry) error) func(verb.Entry) error {
	if c.marker == nil {
		return emit
	}
	return func(e verb.Entry) error { return c.marker.Add(e, emit) }
}

// convert passes e through the migration and regroup, but not through the marker.
func (c *Converter) convert(e verb.Entry, emit func(verb.Entry) error) error {
	return migration.Apply(c.migration, e, func(e verb.Entry) error { return c.regroup(e, emit) })
}

// regroup emits a migrated entry for the new key groups. Most entries belong to one record key, and
// move to the group of that key. There are two other kinds.
//
// An entry with verb.MixedKeys has data of many keys, as in a queue. A Regrouper splits it.
//
// An entry with verb.GroupKey belongs to its whole group, as a clock does. From 128 groups to 256,
// the entry of group 3 is copied to the groups 3 and 131. If the new number is no multiple of the
// old one, the values of all groups are merged, and Finish gives the result to each group.
func (c *Converter) regroup(e verb.Entry, emit func(verb.Entry) error) error {
	if regrouper := c.regroupers[e.Table]; regrouper != nil {
		return regrouper.Add(e, emit)
	}
	if c.from == c.to {
		return emit(e)
	}
	table := tables.Find(c.tables, e.Table)
	if table == nil {
		return RegroupError{fmt.Errorf("the operator does not have the stored table %s", e.Table)}
	}
	key, err := table.RecordKey(e.Group, e.Key, c.from)
	switch {
	case err != nil:
		return RegroupError{err}
	case table.Keys == verb.MixedKeys:
		c.regroupers[e.Table] = table.Regroup(c.to)
		return c.regroupers[e.Table].Add(e, emit)
	case table.Keys != verb.GroupKey:
		e.Group = record.GroupOf(key, c.to)
		return emit(e)
	// The entry belongs to its whole group. The keys of that group spread over the new groups whose
	// numbers equal the old number modulo c.from.
	case c.to%c.from == 0:
		return c.repeat(e, c.from, emit)
	}
	value := bytes.Clone(e.Value)
	if before, ok := c.shared[e.Table]; ok {
		value = table.Merge(before, value)
	}
	c.shared[e.Table] = value
	return nil
}

// Finish emits what the three stations have held back, and the entries that every key group gets.
// Call it after the last Convert.
func (c *Converter) Finish(emit func(verb.Entry) error) error {
	if err := c.finish(c.marking(emit)); err != nil || c.marker == nil {
		return err
	}
	return c.marker.Finish(emit)
}

// finish flushes the migration, then the regroupers that it feeds, and then the shared values.
func (c *Converter) finish(emit func(verb.Entry) error) error {
	if err := migration.Finish(c.migration, func(e verb.Entry) error { return c.regroup(e, emit) }); err != nil {
		return err
	}
	for _, table := range slices.Sorted(maps.Keys(c.regroupers)) {
		if err := c.regroupers[table].Finish(emit); err != nil {
			return err
		}
	}
	for _, table := range slices.Sorted(maps.Keys(c.shared)) {
		if err := c.repeat(verb.Entry{Table: table, Value: c.shared[table]}, 1, emit); err != nil {
			return err
		}
	}
	return nil
}

// repeat emits e for its key group and for every stride-th one after it.
func (c *Converter) repeat(e verb.Entry, stride int, emit func(verb.Entry) error) error {
	for g := int(e.Group); g < c.to; g += stride {
		e.Group = record.KeyGroup(g) //nolint:gosec // there are at most 65536
		if err := emit(e); err != nil {
			return err
		}
	}
	return nil
}

// mergeIntoQueue returns a function that takes further entries for the step's queue, such as new
// timers. It merges them with the step's own timers and records before they reach emit.
func (c *Converter) mergeIntoQueue(emit func(verb.Entry) error) func(verb.Entry) error {
	if table := keyed.QueueTable(); c.regroupers[table.Name] == nil {
		c.regroupers[table.Name] = table.Regroup(c.to)
	}
	return func(e verb.Entry) error { return c.regroup(e, emit) }
}
