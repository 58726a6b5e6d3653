package netchange

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
	"github.com/weirstream/weir/topology/verb"
)

const (
	// indexBytes is the most memory that the index takes for an entry.
	indexBytes = 32
	// A log is compacted once its removed entries exceed the others by slackBytes.
	slackBytes = 64 << 10
	// An oversized log is freed once it has been emptied that often in a row. Large and small
	// checkpoints alternate in a backlog, and growing the log again allocates five times its size.
	oversizedTurns = 16
	// cachedBytes is the size up to which a buffer is expected to stay in the processor's caches.
	cachedBytes = 256 << 10
)

// buffer has one value for each key, and returns them in the order of their last put. Beyond its
// limit in bytes, it moves the values that were put longest ago to a state table; see spill.go.
type buffer struct {
	// log has the entries in the order in which they were put. All entries before the offset first
	// are marked as removed.
	log   []byte
	first int
	// index has the offset of the last entry of each key, even if that is removed.
	index *keyindex.Index
	// bytes is the size of all entries, and live is that of the entries that are not removed.
	bytes, live, limit int
	// oversized counts how often in a row the log was emptied with most of its memory unused.
	oversized int
	spill     spill
}

// entry is a part of the log. Its head has the offset of the value (4 bytes), the length of the whole
// entry (4 bytes), and a byte that is 1 if it is removed. The key and the value follow.
type entry []byte

// lengthAt and removedAt are offsets in the head of an entry, and headBytes is its size.
const lengthAt, removedAt, headBytes = 4, 8, 9

func (e entry) key() []byte     { return e[headBytes:binary.LittleEndian.Uint32(e)] }
func (e entry) value() []byte   { return e[binary.LittleEndian.Uint32(e):] }
func (e entry) isRemoved() bool { return e[removedAt] == 1 }
func (e entry) size() int       { return len(e) + indexBytes }

func newBuffer(limit int, table verb.Table, group record.KeyGroup) *buffer {
	b := &buffer{limit: limit, spill: spill{table: table, group: group, pushed: keyindex.NewFilter(filterKeys)}}
	b.index = keyindex.New(func(offset int) []byte { return b.entryAt(offset).key() })
	return b
}

func (b *buffer) entryAt(offset int) entry {
	return b.log[offset:][:binary.LittleEndian.Uint32(b.log[offset+lengthAt:])]
}

func (b *buffer) isEmpty() bool { return b.live == 0 && b.spill.values == 0 }

// prefetch loads the parts of the index and of the Bloom filter that find and put will need for the
// first prefetchKeys records. A small buffer stays in the processor's caches, and needs no prefetch.
func (b *buffer) prefetch(records []record.Record) {
	if b.spill.values == 0 && b.bytes < cachedBytes {
		return
	}
	for i := range min(len(records), prefetchKeys) {
		b.index.Prefetch(records[i].Key)
		b.spill.pushed.Prefetch(records[i].Key)
	}
}

// slot is what a buffer has for a key. It is valid until the next call of the buffer.
type slot struct {
	// value is nil for a new key.
	key, value []byte
	// inMemory is nil if the value is in the spill.
	inMemory entry
	// place is where the index has the key, or would put it.
	place keyindex.Place
}

// find looks key up in memory, and then in the spill.
func (b *buffer) find(key []byte) (slot, error) {
	offset, place := b.index.Find(key)
	if offset >= 0 && !b.entryAt(offset).isRemoved() {
		e := b.entryAt(offset)
		return slot{key: key, value: e.value(), inMemory: e, place: place}, nil
	}

	value, err := b.spill.get(key)
	return slot{key: key, value: value, place: place}, err
}

// drop removes the value of the slot that find has just returned, if it has one.
func (b *buffer) drop(s *slot) error {
	if s.inMemory != nil {
		b.remove(s.inMemory)
	} else if s.value != nil {
		return b.spill.drop(s.key)
	}
	return nil
}

// put stores a copy of value, which is not empty, in the slot that find has just returned.
func (b *buffer) put(s *slot, value []byte) error {
	key := s.key
	if err := b.drop(s); err != nil {
		return err
	}

	length := headBytes + len(key) + len(value)
	b.index.Set(s.place, len(b.log))
	b.log = binary.LittleEndian.AppendUint32(b.log, uint32(headBytes+len(key)))
	b.log = binary.LittleEndian.AppendUint32(b.log, uint32(length))
	b.log = append(append(append(b.log, 0), key...), value...)
	b.bytes += length + indexBytes
	b.live += length + indexBytes

	// Shrink once the log exceeds the limit, or consists mostly of removed entries.
	if b.bytes <= min(b.limit, 2*b.live+slackBytes) {
		return nil
	}
	return b.shrink()
}

// shrink spills the oldest entries until the others take at most half of the limit, and then
// compacts the log.
func (b *buffer) shrink() error {
	for n := 0; b.live > b.limit/2; n++ {
		if n%prefetchKeys == 0 {
			b.prefetchPushes()
		}
		if err := b.spill.push(b.takeFromMemory()); err != nil {
			return err
		}
	}
	b.compact()
	return nil
}

// prefetchPushes prefetches the Bloom filter bits and table keys that shrink will write when it
// spills the oldest entries.
func (b *buffer) prefetchPushes() {
	for n, offset := 0, b.first; n < prefetchKeys && offset < len(b.log); {
		e := b.entryAt(offset)
		offset += len(e)
		if !e.isRemoved() {
			b.spill.pushed.Prefetch(e.key())
			b.spill.expect(e.key())
			n++
		}
	}
	b.spill.prefetch()
}

// compact drops the removed entries.
func (b *buffer) compact() {
	b.index.Reset()
	end := 0
	for offset := b.first; offset < len(b.log); {
		e := b.entryAt(offset)
		offset += len(e)
		if !e.isRemoved() {
			_, place := b.index.Find(e.key())
			b.index.Set(place, end)
			end += copy(b.log[end:], e)
		}
	}

	b.log, b.first, b.bytes = b.log[:end], 0, b.live
	// A very large value may have grown the log far beyond the limit. Free the excess.
	if cap(b.log) > 2*b.limit {
		b.log = append([]byte(nil), b.log...)
	}
}

// take removes the oldest value of a buffer that is not empty. It is valid until the next call.
func (b *buffer) take() (key, value []byte, err error) {
	if b.spill.values > 0 {
		return b.spill.take()
	}

	key, value = b.takeFromMemory()
	if b.live == 0 {
		b.reset()
	}
	return key, value, nil
}

// reset empties a log whose entries are all removed, and leaves their bytes intact. It frees a log
// that has grown far beyond its recent use, as during a backlog.
func (b *buffer) reset() {
	b.oversized++
	if cap(b.log) <= 8*len(b.log)+slackBytes {
		b.oversized = 0
	}

	b.compact()
	if b.oversized >= oversizedTurns {
		b.log, b.oversized = nil, 0
	}
}

func (b *buffer) takeFromMemory() (key, value []byte) {
	for {
		e := b.entryAt(b.first)
		b.first += len(e)
		if !e.isRemoved() {
			b.remove(e)
			return e.key(), e.value()
		}
	}
}

func (b *buffer) remove(e entry) {
	e[removedAt] = 1
	b.live -= e.size()
}
