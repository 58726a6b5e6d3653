package join

import (
	"slices"
	"sort"

	"github.com/weirstream/weir/record"
)

// A service writes an order and then deletes its cart, but the deletion may reach the lookup first.
// The order should still find the cart. recent.go remembers the last changes of the table, and this
// file undoes those that were written after a record, for that record only.
//
// Only Kafka timestamps tell whether a change was written after a record, and they can be wrong.
// Wrongly undoing an update shows the record an outdated row, which is worse than showing it a row
// that is too new. So an update is undone only if both timestamps are credible, which means that
// they agree with the times of their fetches (record.Record.Dated). A deletion is undone without
// that proof, because a record that misses its row would be dropped by an inner join.

// These are in milliseconds.
const (
	// updateMargin is how much later than a record an update must be in order to be undone.
	// Synchronized clocks differ by less.
	updateMargin = 20
	// deletionReach is how much later than a record a deletion can be and still be undone. With a
	// larger gap, the record is part of a backlog, or its timestamp is not the time of its write.
	deletionReach = 30_000
	// clockError is how far a change may be ahead of both the job's clock and the record. Beyond
	// that, its timestamp counts as wrong, and the change is not undone.
	clockError = 1000
)

// pastRow is a row that has changed since a record was written.
type pastRow struct {
	// half is the version that the record finds. If its Value is nil, the record finds the current
	// version. If the row was inserted after the record, half is the row's first version.
	half
	// then is the value that the row had when the record was written, if all timestamps are
	// believed. It is nil if the row did not exist at that time.
	then []byte
	// deleted is true if the row does not exist now, or was certainly inserted only after the
	// record.
	deleted bool
}

// past has the rows of a lookup key that have changed since a record was written.
type past struct {
	rows  []*pastRow
	byKey map[string]*pastRow
}

// moment is the time at which a record was written.
type moment struct {
	// written is the record's Kafka timestamp.
	written int64
	// horizon is the greatest timestamp of a change that can be undone.
	horizon int64
	// dated is true if the record's timestamp is credible enough to undo an update.
	dated bool
}

// precedesUpdate reports whether ch was certainly written after the record.
func (at moment) precedesUpdate(ch *recentChange) bool {
	return at.dated && ch.dated && ch.written-at.written > updateMargin
}

// pastOf returns the rows of a lookup key that have changed since r was written, with the versions
// that r should find. It is empty if there is nothing to undo.
func (m *recentChanges) pastOf(lookupKey []byte, r *record.Record) past {
	changes, written := m.of(lookupKey), r.KafkaTime()
	// The timestamps of the changes need not ascend, so search by greatest, their running maximum.
	first := sort.Search(len(changes), func(i int) bool { return changes[i].greatest >= written })
	if first == len(changes) {
		return past{}
	}

	horizon := min(written+deletionReach, max(m.now().UnixMilli(), written)+clockError)
	return undo(changes[first:], moment{written: written, horizon: horizon, dated: m.isDated(r)})
}

// undo takes back the changes that were written after the record, newest first. For each row, it
// stops at the first change that was not, because going further back would hide a change that the
// record must see.
//
// If one of the later changes is a deletion, all later changes are taken back. Otherwise a change
// is taken back only if credible timestamps show that it follows the record.
func undo(changes []*recentChange, at moment) past {
	place := placeInTie(changes, at.written)
	// follows reports whether the change i counts as written after the record, and can be undone.
	follows := func(i int) bool {
		written := changes[i].written
		return written <= at.horizon && (written > at.written || written == at.written && i >= place)
	}
	withDeletion := false
	for i, ch := range changes {
		withDeletion = withDeletion || ch.deletes && follows(i)
	}
	if !withDeletion && !slices.ContainsFunc(changes, at.precedesUpdate) {
		return past{}
	}

	p, stopped := past{byKey: map[string]*pastRow{}}, map[string]bool{}
	for i, ch := range slices.Backward(changes) {
		if !follows(i) {
			stopped[string(ch.row.Key)] = true
		}
		if !stopped[string(ch.row.Key)] && (withDeletion || at.precedesUpdate(ch)) {
			p.goBefore(ch, at)
		}
	}
	slices.Reverse(p.rows)
	return p
}

// goBefore takes back a change that follows the record. The later changes of its row are already
// taken back. ch.row is the row as it was before the change.
func (p *past) goBefore(ch *recentChange, at moment) {
	row := p.byKey[string(ch.row.Key)]
	isLast := row == nil
	if isLast {
		row = &pastRow{half: half{Key: ch.row.Key}, deleted: ch.deletes}
		p.rows, p.byKey[string(ch.row.Key)] = append(p.rows, row), row
	}
	row.then = ch.row.Value

	// The record finds the version from before a deletion in two cases. Either the deletion is the
	// row's last change. Or the deletion has a later timestamp than the record, and the row is gone
	// or was certainly inserted again only after the record. The record finds the version from
	// before an update only if both timestamps are credible.
	undoesDeletion := ch.deletes && (isLast || ch.written > at.written && row.deleted)
	if ch.row.Value != nil && (undoesDeletion || at.precedesUpdate(ch)) {
		row.Value = ch.row.Value
	}
	// A change without an old row is an insertion.
	row.deleted = row.deleted || ch.row.Value == nil && at.precedesUpdate(ch)
}

// visitor takes a row, and reports whether it wants more.
type visitor = func(half) (more bool, err error)

// scan passes the rows that the record finds to f: first the former versions, and then the current
// rows that have none. current passes the rows that the table has now.
//
// matched reports whether f has found a match. A record that matches a former row must not match
// its replacement too. The scan is then strict: it shows each row as it was by the timestamps, and
// omits the rows that were inserted later.
func (p past) scan(f visitor, matched func() bool, current func(visitor) error) error {
	if err := p.visitFormer(true, f); err != nil {
		return err
	}
	strict := matched()
	if !strict {
		if err := p.visitFormer(false, f); err != nil {
			return err
		}
	}

	return current(func(now half) (more bool, err error) {
		switch row := p.byKey[string(now.Key)]; {
		case row == nil:
		// A former version stands for this row, or the row did not exist yet.
		case row.Value != nil, strict && row.then == nil:
			return true, nil
		case strict:
			now.Value = row.then
		}
		return f(now)
	})
}

// visitFormer passes the former versions to f. existed selects the rows that existed when the record was
// written, or else those that were inserted later.
func (p past) visitFormer(existed bool, f visitor) error {
	for _, row := range p.rows {
		if row.Value == nil || (row.then != nil) != existed {
			continue
		}
		if more, err := f(row.half); err != nil || !more {
			return err
		}
	}
	return nil
}

// placeInTie orders a record among the changes that have exactly its timestamp. It returns the
// index from which those count as later than the record. That is the index of the first deletion
// among them, so that the record still finds the deleted row. But if a deleted row is inserted
// again with that timestamp, only deletions after that insertion count. Otherwise the record could
// find a version that was replaced before it was written.
func placeInTie(changes []*recentChange, timestamp int64) int {
	place, deleted := len(changes), map[string]bool{}
	for i, ch := range changes {
		switch {
		case ch.written != timestamp:
		case ch.deletes:
			deleted[string(ch.row.Key)] = true
			place = min(place, i)
		case deleted[string(ch.row.Key)]:
			delete(deleted, string(ch.row.Key))
			place = len(changes)
		}
	}
	return place
}
