package memtable

import (
	"bytes"
	"errors"
	"testing"

	"github.com/weirstream/weir/record"
)

func TestSpareCapacityIsCountedAndEndsWithARebuild(t *testing.T) {
	c := New(Config{Groups: 1, Owned: func(record.KeyGroup) bool { return true }})
	table, key := c.addTable("t"), []byte("k")
	err := table.Put(0, key, nil)
	var want []byte
	for i := range 400 {
		part := bytes.Repeat([]byte{byte(i)}, 10)
		err, want = errors.Join(err, table.Splice(0, key, 0, 0, part)), append(part, want...)
	}
	s, exact := table.shards[0], entrySize(len(key), len(want))
	if err != nil || s.garbage > 4*exact || c.dirtyBytes <= exact || c.dirtyBytes > exact+maxSpare || c.bytes != s.bytes() {
		t.Fatalf("an entry of %d bytes counts as %d and has left %d of garbage, error %v", exact, c.dirtyBytes, s.garbage, err)
	}
	for _, r := range [][2]int{{-1, 0}, {2, 1}, {0, len(want) + 1}} {
		if table.Splice(0, key, r[0], r[1], nil) == nil {
			t.Errorf("the range %v was accepted", r)
		}
	}
	for _, size := range []int{c.dirtyBytes, exact} {
		err = c.rebuild(table, s, keepAll(s, 0))
		if got, _, _ := table.Get(0, key); err != nil || !bytes.Equal(got, want) || s.arena.used() != unit+size {
			t.Fatalf("generation %d: a rebuild leaves %d bytes, want %d, error %v", c.generation, s.arena.used(), unit+size, err)
		}
		c.generation, s.dirty = c.generation+1, nil
	}
}
