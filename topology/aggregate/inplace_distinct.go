package aggregate

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// countDistinct folds the arguments of count_distinct into stored. With an error, it returns the column.
func (f *fold) countDistinct(group record.KeyGroup, key, stored []byte) (column int, err error) {
	pending, n := f.pending, 0
	for _, i := range f.inPlace.distinct {
		if pending[n] = i; !f.args[i].IsNull() {
			n++
		}
	}
	for pending = pending[:n]; len(pending) > 0 && err == nil; {
		if column = pending[0]; f.allSeen != nil {
			pending, err = f.countShared(pending, group, key, stored)
		} else {
			pending, err = pending[1:], f.distinct(column, f.value.accumulator(stored, column), group, key)
		}
	}
	return column, err
}

// countShared notes one lookup in sharedTable for all columns with the argument of columns[0]. It
// returns the other columns, in the memory of columns.
func (f *fold) countShared(columns []int, group record.KeyGroup, key, stored []byte) (others []int, err error) {
	q, v, canonical := &f.lookups, f.args[columns[0]], f.opts.Columns[columns[0]].Argument.Canonical()
	text, err := f.arguments.AppendDistinct(verb.AppendKey(q.text, key, nil), columns[0], v)
	if err != nil {
		return nil, err
	}
	others, start := columns[:0], len(q.columns)
	for _, i := range columns {
		if f.args[i] == v && f.opts.Columns[i].Argument.Canonical() == canonical {
			q.columns = append(q.columns, i)
		} else {
			others = append(others, i)
		}
	}
	l := lookup{group: group, key: key, entry: text[len(q.text):], columns: q.columns[start:]}
	if q.deferring && len(q.waiting) < maxWaiting && len(text) <= maxWaitingBytes {
		q.text, q.waiting = text, append(q.waiting, l)
		return others, nil
	}
	q.text, q.columns = text[:len(q.text)], q.columns[:start]
	return others, step.Fatal(f.lookUp(&l, stored))
}

// lookup is a distinct value of a key, with the columns that count it. entry is its key in sharedTable.
type lookup struct {
	group      record.KeyGroup
	key, entry []byte
	columns    []int
}

// lookups wait so that their entries can be prefetched together. They may wait only if rows are
// emitted at checkpoints, and never beyond their batch. Their order does not affect the counts.
type lookups struct {
	deferring bool
	waiting   []lookup
	// text and columns are the memory of waiting, and entries is the argument of Table.Warm.
	text    []byte
	columns []int
	entries []record.Record
	// err is the first error of a lookup that has waited. It ends the attempt.
	err error
}

const maxWaiting, maxWaitingBytes = 512, 64 << 10

// lookUp counts a value in the columns that have not seen it. stored is the state of l.key, or nil.
func (f *fold) lookUp(l *lookup, stored []byte) error {
	entry, _, err := f.allSeen.Upsert(l.group, l.entry, f.seen[l.columns[0]].(*seenByField).bit.size)
	if err != nil {
		return err
	}
	unseen := l.columns[:0]
	for _, i := range l.columns {
		bit := &f.seen[i].(*seenByField).bit
		if found, err := bit.in(entry); err != nil {
			return err
		} else if !found {
			entry[bit.at], unseen = entry[bit.at]|bit.mask, append(unseen, i)
		}
	}
	if len(unseen) > 0 && stored == nil {
		if stored, _, err = f.table.Upsert(l.group, l.key, f.value.size); err != nil {
			return err
		}
	}
	for _, i := range unseen {
		increment(f.value.accumulator(stored, i))
	}
	return nil
}

// finishLookups makes the waiting lookups. It leaves an error in f.lookups.err.
func (f *fold) finishLookups() {
	q := &f.lookups
	defer step.Recover(&q.err)
	q.entries = slices.Grow(q.entries[:0], len(q.waiting))[:len(q.waiting)]
	for i := range q.waiting {
		q.entries[i].Key, q.entries[i].Group = q.waiting[i].entry, q.waiting[i].group
	}
	for i, warm := 0, 0; i < len(q.waiting) && q.err == nil; i++ {
		if i == warm {
			warm += f.allSeen.Warm(q.entries[i:], func(r *record.Record) record.KeyGroup { return r.Group })
		}
		q.err = f.lookUp(&q.waiting[i], nil)
	}
	clear(q.waiting)
	q.waiting, q.text, q.columns = q.waiting[:0], q.text[:0], q.columns[:0]
}
