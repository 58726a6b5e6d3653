package memtable

import (
	"errors"
	"strconv"
	"testing"

	"github.com/weirstream/weir/record"
)

// A rebuild must keep the tombstones of the current generation, so they are no reason for one.
func TestTombstonesCauseARebuildOnlyAfterTheirFreeze(t *testing.T) {
	c := New(Config{Groups: 1, Owned: func(record.KeyGroup) bool { return true }})
	table := c.addTable("values")
	churn := func(from, to int) {
		for i := from; i < to; i++ {
			key := []byte(strconv.Itoa(i / 2)) // each key comes back once
			if err := errors.Join(table.Put(0, key, nil), table.Delete(0, key), c.Maintain()); err != nil {
				t.Fatal(err)
			}
		}
	}
	churn(0, 2000)
	s := table.shards[0]
	if s.rebuildAt != 0 || s.buried != s.garbage {
		t.Fatalf("rebuilt: %v; %d of %d bytes of garbage must stay, want all", s.rebuildAt != 0, s.buried, s.garbage)
	}
	c.Freeze(Changes).Release()
	churn(2000, 3000)
	if s.used != 500 {
		t.Errorf("%d tombstones are left, want the 500 of the current generation", s.used)
	}
}

func TestRowsThatEachReachTheDirtyLimitAreEvicted(t *testing.T) {
	const cacheBytes, rowBytes = 1 << 20, 1 << 19
	m := newModelled(t, cacheBytes)
	m.cache.Resize(cacheBytes, rowBytes)

	for i := range 20 {
		m.must(m.table.Put(0, []byte(strconv.Itoa(i)), make([]byte, rowBytes)))
		m.must(m.cache.Maintain())
		if m.cache.Bytes() > 2*cacheBytes {
			t.Fatalf("%d rows take %d bytes of a cache of %d", i+1, m.cache.Bytes(), cacheBytes)
		}

		frozen := m.cache.Freeze(Changes)
		frozen.MarkFlushed()
		frozen.Release()
	}
}

func TestARebuildCopiesALargeEntryOnlyWhileASnapshotReadsIt(t *testing.T) {
	m := newModelled(t, 1<<30)
	key := []byte("list")
	m.must(m.table.Put(0, key, make([]byte, 2*maxChunk)))
	rebuildCopies := func() bool {
		s := m.table.shards[0]
		before, _, err := m.table.Get(0, key)
		m.must(errors.Join(err, m.cache.rebuild(m.table, s, keepAll(s, 0))))
		after, _, err := m.table.Get(0, key)
		m.must(err)
		return &before[0] != &after[0]
	}

	if rebuildCopies() {
		t.Error("a changed entry was copied")
	}
	m.cache.Freeze(Changes).Release()
	if rebuildCopies() {
		t.Error("a persisted entry was copied")
	}

	m.must(m.table.Put(0, key, make([]byte, 2*maxChunk)))
	defer m.cache.Freeze(Changes).Release()
	if !rebuildCopies() {
		t.Error("the new arena shares an entry with a snapshot")
	}
}

// A barrier can make an operator write much at once, with no maintenance before the snapshot.
func TestASnapshotBeyondTheLimitIsNotCopied(t *testing.T) {
	const cacheBytes, rowBytes = 1 << 20, 1 << 10
	m := newModelled(t, cacheBytes)
	for i := range 3 * cacheBytes / rowBytes {
		m.must(m.table.Put(0, []byte(strconv.Itoa(i)), make([]byte, rowBytes)))
	}
	firstRow := func() *byte {
		value, _, err := m.table.Get(0, []byte("0"))
		m.must(err)
		return &value[0]
	}

	before, frozen := firstRow(), m.cache.Freeze(Changes)
	m.must(m.cache.Maintain())
	if firstRow() != before {
		t.Error("an eviction has copied the entries of the snapshot")
	}

	frozen.MarkFlushed()
	frozen.Release()
	m.must(m.table.Put(0, []byte("next"), make([]byte, 2*maxChunk))) // only growth makes an eviction due
	m.must(m.cache.Maintain())
	if m.cache.Bytes() > cacheBytes {
		t.Errorf("after the flush, the entries take %d bytes of a cache of %d", m.cache.Bytes(), cacheBytes)
	}
}
