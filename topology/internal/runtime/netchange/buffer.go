package netchange

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// entryBytes is the memory of an entry beside its key and its value.
const entryBytes = 128

// buffer has one value for each key. It returns those in memory in the order of their last put.
// Beyond its limit, it spills the values that were put longest ago, and returns those first.
type buffer struct {
	entries map[string]*entry
	// ring is no entry itself. The oldest entry is its next one.
	ring         *entry
	bytes, limit int
	spill        spill
	// spare is the entry that left memory last. The next new key reuses it.
	spare *entry
	// key is scratch memory.
	key []byte
}

type entry struct {
	key            string
	value          []byte
	previous, next *entry
}

func (e *entry) size() int { return entryBytes + len(e.key) + cap(e.value) }

func newBuffer(limit int, table verb.Table, group record.KeyGroup) buffer {
	ring := new(entry)
	ring.previous, ring.next = ring, ring
	return buffer{entries: map[string]*entry{}, ring: ring, limit: limit, spill: spill{table: table, group: group}}
}

func (b *buffer) isEmpty() bool { return len(b.entries) == 0 && b.spill.values == 0 }

// get returns the value of key, or nil. The value is valid until the next call.
func (b *buffer) get(key []byte) ([]byte, error) {
	if e := b.entries[string(key)]; e != nil {
		return e.value, nil
	}
	_, value, err := b.spill.get(key)
	return value, err
}

// put stores a copy of value, which is not empty.
func (b *buffer) put(key, value []byte) error {
	e := b.entries[string(key)]
	if e != nil {
		b.unlink(e)
	} else {
		if err := b.spill.remove(key); err != nil {
			return err
		}
		e = b.newEntry(len(value))
		e.key = string(key)
		b.entries[e.key] = e
	}

	e.value = append(e.value[:0], value...)
	e.previous, e.next = b.ring.previous, b.ring
	e.previous.next, e.next.previous = e, e
	b.bytes += e.size()

	for b.bytes > b.limit {
		if err := b.spill.push(b.takeFromMemory()); err != nil {
			return err
		}
	}
	return nil
}

// take removes the oldest value of a buffer that is not empty. It is valid until the next call.
func (b *buffer) take() (key, value []byte, err error) {
	if b.spill.values > 0 {
		return b.spill.take()
	}
	key, value = b.takeFromMemory()
	return key, value, nil
}

func (b *buffer) takeFromMemory() (key, value []byte) {
	e := b.ring.next
	b.unlink(e)
	delete(b.entries, e.key)
	b.spare = e
	b.key = append(b.key[:0], e.key...)
	return b.key, e.value
}

// newEntry returns an entry for a value of the given size. It reuses none that is far too large.
func (b *buffer) newEntry(size int) *entry {
	e := b.spare
	b.spare = nil
	if e == nil || cap(e.value) > 2*size {
		return new(entry)
	}
	return e
}

func (b *buffer) unlink(e *entry) {
	e.previous.next, e.next.previous = e.next, e.previous
	b.bytes -= e.size()
}
