// Package memstate is keyed state in Go maps, for pipelines that run without a state directory.
//
// By the contract of verb.Table, a slice that Get returns is valid only until the next call to the
// table. This package deliberately fills the slice with garbage at that call. An operator that keeps
// it for longer therefore fails in tests, and not only under load.
package memstate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
)

// Key identifies an entry within a table.
type Key struct {
	Group record.KeyGroup
	Key   string
}

// Compare orders keys by key group and then by their bytes.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Group, other.Group), cmp.Compare(k.Key, other.Key))
}

// Table implements verb.Table. The zero value is not usable; see NewTable.
type Table struct {
	// Entries may be read and filled between two batches.
	Entries map[Key][]byte
	// changed has the keys that were written in this period, which is the time since the last
	// EndPeriod. It simulates the time between two checkpoint barriers of a real job.
	changed map[Key]bool
	// expired is the greatest argument of Expire, or 0.
	expired int64
	// lent is the copy that Get returned last.
	lent []byte
}

// NewTable returns an empty table.
func NewTable() *Table { return &Table{Entries: map[Key][]byte{}, changed: map[Key]bool{}} }

// reclaim overwrites the value that Get returned last with garbage.
func (t *Table) reclaim() {
	for i := range t.lent {
		t.lent[i] = 0xdb
	}
	t.lent = nil
}

// Upsert implements verb.Table.
func (t *Table) Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error) {
	k := Key{group, string(key)}
	t.reclaim()
	if value, found = t.Entries[k]; !found {
		value = make([]byte, size)
		t.Entries[k] = value
	}
	t.changed[k] = true
	return value, found, nil
}

// Get implements verb.Table.
func (t *Table) Get(group record.KeyGroup, key []byte) (value []byte, found bool, err error) {
	value, found = t.Entries[Key{group, string(key)}]
	t.reclaim()
	t.lent = bytes.Clone(value)
	return t.lent, found, nil
}

// Put implements verb.Table.
func (t *Table) Put(group record.KeyGroup, key, value []byte) error {
	k := Key{group, string(key)}
	t.Entries[k], t.changed[k] = append([]byte{}, value...), true
	t.reclaim()
	return nil
}

// Delete implements verb.Table.
func (t *Table) Delete(group record.KeyGroup, key []byte) error {
	k := Key{group, string(key)}
	delete(t.Entries, k)
	delete(t.changed, k)
	t.reclaim()
	return nil
}

// Warm implements verb.Table. There is nothing to prefetch, so it reports all records as
// prefetched. The interface demands a result of at least 1.
func (t *Table) Warm(records []record.Record, _ func(*record.Record) record.KeyGroup) int {
	return max(len(records), 1)
}

// Expire implements verb.Table. The entries are removed by the next EndPeriod.
func (t *Table) Expire(before int64) { t.expired = max(t.expired, before) }

// Changed implements verb.Table. The keys come in ascending order.
func (t *Table) Changed(group record.KeyGroup, f func(key, value []byte) error) error {
	var keys []Key
	for k := range t.changed {
		if k.Group == group {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, Key.Compare)
	for _, k := range keys {
		if err := f([]byte(k.Key), t.Entries[k]); err != nil {
			return err
		}
	}
	return nil
}

// EndPeriod removes the expired entries, and starts a new period for Changed.
// An entry has expired if its value begins with a number (eight bytes, big endian) below the
// argument of Expire.
func (t *Table) EndPeriod() {
	clear(t.changed)
	if t.expired != 0 {
		maps.DeleteFunc(t.Entries, func(_ Key, v []byte) bool {
			return len(v) >= 8 && int64(binary.BigEndian.Uint64(v)) < t.expired
		})
	}
}

// Snapshot calls EndPeriod, and returns a copy of the entries.
func (t *Table) Snapshot() map[Key][]byte {
	t.EndPeriod()
	entries := make(map[Key][]byte, len(t.Entries))
	for k, v := range t.Entries {
		entries[k] = bytes.Clone(v)
	}
	return entries
}
