package aggregate

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Ahead implements step.Ahead.
func (f *fold) Ahead(records []record.Record) int {
	n := f.table.Warm(records, f.opts.Group)
	if slices.ContainsFunc(f.seen, func(t Table) bool { return t != nil }) && tables.Fetching(f.table) {
		f.fetchDistinct(records[:n])
	}
	return n
}

// Fetching passes tables.Fetching on.
func (m *mortal) Fetching() bool { return tables.Fetching(m.Table) }

// fetchDistinct prefetches the entries of the values that count_distinct will see. Their arguments
// are thus evaluated twice, which costs far less than single lookups beyond the cache.
func (f *fold) fetchDistinct(records []record.Record) {
	if f.upcoming == nil {
		f.upcoming = make([]tables.Keys, len(f.seen))
	}
	for i := range records {
		if r := &records[i]; r.Key != nil && r.Value != nil && r.Side != record.PartialSide {
			_ = f.noteDistinct(r) // Apply meets the same error, and reports it
		}
	}
	if f.allSeen != nil {
		f.upcoming[0].Warm(f.allSeen)
		return
	}
	for column, table := range f.seen {
		if table != nil {
			f.upcoming[column].Warm(table)
		}
	}
}

// noteDistinct adds the keys of a record's values to f.upcoming. Form 2 uses only its first element.
func (f *fold) noteDistinct(r *record.Record) (err error) {
	defer step.Recover(&err)
	f.opts.Frame.Load(r)
	for column, table := range f.seen {
		if table == nil {
			continue
		}
		v, err := f.opts.Columns[column].Argument.Eval(f.opts.Frame)
		if err != nil {
			return err
		}
		if v.IsNull() {
			continue
		}
		if f.buf, err = f.arguments.AppendDistinct(verb.AppendKey(f.buf[:0], r.Key, nil), column, v); err != nil {
			return err
		}
		if f.allSeen != nil {
			f.upcoming[0].AddOrWarm(f.allSeen, f.opts.Group(r), f.buf)
		} else {
			f.upcoming[column].Add(f.opts.Group(r), f.buf)
		}
	}
	return nil
}
