package netchange

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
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
		e = &entry{key: string(key)}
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
	return []byte(e.key), e.value
}

func (b *buffer) unlink(e *entry) {
	e.previous.next, e.next.previous = e.next, e.previous
	b.bytes -= e.size()
}

// spill is a queue in a state table, from which any key can be removed:
//
//	key                    value
//	'n', number (8 bytes)  the key
//	'k', key               the number (8 bytes) and the value
type spill struct {
	table verb.Table
	group record.KeyGroup
	// The numbers in use are among those from first up to next. values counts them.
	first, next, values uint64
	// name, key and value are scratch memory.
	name, key, value []byte
}

const numberBytes = 8

var errLost = step.Fatal(errors.New("a held change is missing from the state"))

func (s *spill) byNumber(n uint64) []byte {
	s.name = binary.BigEndian.AppendUint64(append(s.name[:0], 'n'), n)
	return s.name
}

func (s *spill) byKey(key []byte) []byte {
	s.name = append(append(s.name[:0], 'k'), key...)
	return s.name
}

func (s *spill) get(key []byte) (number uint64, value []byte, err error) {
	if s.values == 0 {
		return 0, nil, nil
	}

	stored, found, err := s.table.Get(s.group, s.byKey(key))
	if err != nil || !found {
		return 0, nil, err
	}
	s.value = append(s.value[:0], stored[numberBytes:]...)
	return binary.BigEndian.Uint64(stored), s.value, nil
}

// push adds a key that the queue does not have.
func (s *spill) push(key, value []byte) error {
	if s.values == 0 {
		s.first, s.next = 0, 0
	}
	number := s.next
	s.next++
	s.values++

	if err := s.table.Put(s.group, s.byNumber(number), key); err != nil {
		return err
	}
	s.value = append(binary.BigEndian.AppendUint64(s.value[:0], number), value...)
	return s.table.Put(s.group, s.byKey(key), s.value)
}

// remove deletes key if the queue has it, and leaves its value in s.value.
func (s *spill) remove(key []byte) error {
	number, value, err := s.get(key)
	if err != nil || value == nil {
		return err
	}

	s.values--
	if err := s.table.Delete(s.group, s.byNumber(number)); err != nil {
		return err
	}
	return s.table.Delete(s.group, s.byKey(key))
}

func (s *spill) take() (key, value []byte, err error) {
	for ; s.first < s.next; s.first++ {
		stored, found, err := s.table.Get(s.group, s.byNumber(s.first))
		if err != nil {
			return nil, nil, err
		}
		if found {
			s.first++
			s.key = append(s.key[:0], stored...)
			err = s.remove(s.key)
			return s.key, s.value, err
		}
	}
	return nil, nil, errLost
}
