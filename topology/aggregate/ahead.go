package aggregate

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// When the state exceeds the cache, reading one key at a time from disk is slow. So before the
// operator processes some records, it lets the store load their entries together. The methods that
// do this prefetch are named Warm. A count_distinct(user) by shop also reads an entry for each pair
// of shop and user. This file computes those keys in advance too, but only while the store reports
// frequent cache misses.

// upcoming collects the keys under which the distinct fields will look up the values of the next
// records. arguments evaluates the argument of each distinct field, in the order of fold.seen.
type upcoming struct {
	arguments *accumulate.Arguments
	// keys has the keys to prefetch for each distinct field. If the fields share one table, only
	// the first element is used.
	keys []tables.Keys
}

// newUpcoming returns nil if none of the columns is a distinct field. f.seen must be set.
func (f *fold) newUpcoming(all accumulate.Columns) *upcoming {
	var columns accumulate.Columns
	for _, s := range f.seen {
		columns = append(columns, all[s.column])
	}
	if columns == nil {
		return nil
	}
	return &upcoming{accumulate.NewArguments(columns, f.ctx.Frame, nil), make([]tables.Keys, len(columns))}
}

// Ahead implements step.Ahead. It prefetches the state for a prefix of records, and returns the
// length of that prefix.
func (f *fold) Ahead(records []record.Record) int {
	n := f.table.Warm(records, f.ctx.Group)
	if f.upcoming != nil && tables.Fetching(f.table) {
		f.fetchDistinct(records[:n])
	}
	return n
}

// fetchDistinct prefetches the entries of the values that count_distinct will see. Their arguments
// are thus evaluated twice, which costs less than single lookups beyond the cache. It skips the
// records whose arguments Apply does not evaluate: those without a key, tombstones, and partial
// results.
func (f *fold) fetchDistinct(records []record.Record) {
	for i := range records {
		if r := &records[i]; r.Key != nil && r.Value != nil && r.Side != record.PartialSide {
			_ = f.noteDistinct(r) // Apply meets the same error, and reports it
		}
	}
	for i, s := range f.seen {
		f.upcoming.keys[i].Warm(s.store)
	}
}

// noteDistinct adds the keys of a record's values to f.upcoming. In a shared table, equal values
// have one entry, so a value that repeats that of the previous field is left out.
func (f *fold) noteDistinct(r *record.Record) (err error) {
	defer step.Recover(&err)
	u := f.upcoming
	values, err := u.arguments.Eval(r)
	if err != nil {
		return err
	}

	var shared row.Value // the last value for sharedTable
	for i, v := range values {
		if v.IsNull() || v == shared {
			continue
		}
		f.scratch.key, err = u.arguments.AppendDistinct(verb.AppendKey(f.scratch.key[:0], r.Key, nil), i, v)
		if err != nil {
			return err
		}
		if f.layout.Shared {
			// One list takes the keys of all fields here. Add would drop keys once the list is
			// full, while AddOrWarm prefetches the list and goes on.
			u.keys[0].AddOrWarm(f.seen[0].store, f.ctx.Group(r), f.scratch.key)
			shared = v
		} else {
			u.keys[i].Add(f.ctx.Group(r), f.scratch.key)
		}
	}
	return nil
}
