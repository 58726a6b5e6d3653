package sqlsink

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// A change that a constraint refuses because of another row is parked: set aside and tried again
// later (see parking.go). This file holds the parked changes of a partition in memory, by row. It
// keeps a few versions of each row, because the table may accept an earlier one before the newest.

const (
	// maxParkedBytes limits the size of the parked changes of a partition. Each change counts with
	// its key, its value and parkedOverhead.
	maxParkedBytes, parkedOverhead = 32 << 20, 512
	// maxVersions limits the parked changes of one key, so that a busy key cannot take all the room.
	maxVersions = 8
)

// parkedKey has the changes of one row that a constraint has refused. The elements of changes are
// never modified, so copies of a parkedKey can share them.
type parkedKey struct {
	// row identifies the row of the table that the Kafka key stands for.
	row       string
	partition int32
	// table is set by parkedKeys.list.
	table *table
	// changes starts with the oldest one. Only the newest can be a tombstone.
	changes []record.Record
	// cause is the last refusal of the newest change. It is nil after a restart, until the first retry.
	cause error
	// since is when the key was parked, and tried is when cause occurred.
	since, tried time.Time
	// isOutdated is true if the search for cycles (search.go) has found a later change of the key in
	// the topic, which the writer has not taken yet. The search then leaves the key alone.
	isOutdated bool
}

func (k parkedKey) newest() *record.Record { return &k.changes[len(k.changes)-1] }

// places returns the partition and the offset of each change.
func (k parkedKey) places() (places []place) {
	for i := range k.changes {
		places = append(places, place{k.partition, k.changes[i].Offset})
	}
	return places
}

func (k parkedKey) size() (n int) {
	for i := range k.changes {
		n += parkedOverhead + len(k.changes[i].Key) + len(k.changes[i].Value)
	}
	return n
}

// followedBy returns k with a copy of the later change r appended. It drops the oldest changes
// beyond maxVersions. It also drops a parked tombstone, which r makes obsolete. Of the headers, the
// copy keeps only the mark of a repair.
func (k parkedKey) followedBy(t *table, r *record.Record) parkedKey {
	kept := k.changes[max(0, len(k.changes)+1-maxVersions):]
	if len(kept) > 0 && k.newest().Value == nil {
		kept = kept[:len(kept)-1]
	}
	later := record.Record{Offset: r.Offset, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	if deletion.IsOfRepair(r, t.topic) {
		later = deletion.OfRepair(later, t.topic)
	}
	k.changes = append(slices.Clip(kept), later)
	return k
}

// remaining returns k without the changes that weir_offsets no longer lists as parked. It also
// drops all changes before such a change, because they are older than one that is done. stored has
// the listed offsets, sorted.
func (k parkedKey) remaining(stored []int64) parkedKey {
	for i, r := range slices.Backward(k.changes) {
		if _, found := slices.BinarySearch(stored, r.Offset); !found {
			k.changes = k.changes[i+1:]
			break
		}
	}
	return k
}

// parkedKeys has the parked changes of one partition.
type parkedKeys struct {
	partition int32
	byRow     map[string]parkedKey
	// bytes is the size of all changes, and changes is their number.
	bytes, changes int
}

func newParkedKeys(partition int32) *parkedKeys {
	return &parkedKeys{partition: partition, byRow: map[string]parkedKey{}}
}

// of returns the entry of a row, which has no changes if the row is not parked.
func (p *parkedKeys) of(row string) parkedKey {
	if k, found := p.byRow[row]; found {
		return k
	}
	return parkedKey{row: row, partition: p.partition, since: time.Now()}
}

// put replaces the entry of a row. An entry without changes removes it.
func (p *parkedKeys) put(k parkedKey) {
	old := p.byRow[k.row]
	p.bytes += k.size() - old.size()
	p.changes += len(k.changes) - len(old.changes)
	if len(k.changes) == 0 {
		delete(p.byRow, k.row)
	} else {
		p.byRow[k.row] = k
	}
}

func (p *parkedKeys) remove(row string) { p.put(parkedKey{row: row}) }

// hasRoomFor reports whether the changes would stay within maxParkedBytes after put(k).
func (p *parkedKeys) hasRoomFor(k parkedKey) bool {
	return p.bytes+k.size()-p.byRow[k.row].size() <= maxParkedBytes
}

// remaining returns a copy with the changes that are still stored. Another writer may have written
// the others, or an administrator has skipped them.
func (p *parkedKeys) remaining(stored []int64) *parkedKeys {
	left := newParkedKeys(p.partition)
	for _, k := range p.byRow {
		left.put(k.remaining(stored))
	}
	return left
}

// list returns the keys in the order for a retry on t. The key that was tried longest ago comes
// first.
func (p *parkedKeys) list(t *table) []parkedKey {
	keys := slices.SortedFunc(maps.Values(p.byRow), func(a, b parkedKey) int {
		return cmp.Or(a.tried.Compare(b.tried), cmp.Compare(a.newest().Offset, b.newest().Offset))
	})
	for i := range keys {
		keys[i].table = t
	}
	return keys
}

// offsets returns the offsets of all changes, in order.
func (p *parkedKeys) offsets() []int64 {
	all := make([]int64, 0, p.changes)
	for _, k := range p.byRow {
		for i := range k.changes {
			all = append(all, k.changes[i].Offset)
		}
	}
	slices.Sort(all)
	return all
}

// oldest returns the refused key that has been parked for the longest time, if there is one. A key
// that was read back after a restart has no cause, and counts only after its first retry.
func (p *parkedKeys) oldest() (parkedKey, bool) {
	return p.oldestOf(func(parkedKey) bool { return true })
}

// oldestOf is like oldest, but considers only the keys for which matches reports true.
func (p *parkedKeys) oldestOf(matches func(parkedKey) bool) (oldest parkedKey, found bool) {
	for _, k := range p.byRow {
		if k.cause != nil && (!found || k.since.Before(oldest.since)) && matches(k) {
			oldest, found = k, true
		}
	}
	return oldest, found
}

// hasWaited reports whether a refused key has been parked for at least d.
func (p *parkedKeys) hasWaited(d time.Duration) bool {
	k, found := p.oldest()
	return found && time.Since(k.since) >= d
}
