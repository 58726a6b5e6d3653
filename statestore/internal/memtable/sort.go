package memtable

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Sink receives entries in key order. Keys have the prefix of layout.AppendPrefix. The slices are
// valid only during the call.
type Sink interface {
	Set(key, value []byte) error
	Delete(key []byte) error
}

// WriteSorted gives w the entries of the wanted key groups that the cold tier does not have. The
// scope must be Flush.
func (f *Frozen) WriteSorted(w Sink, wanted func(record.KeyGroup) bool) error {
	o := sorter{flushed: f.cache.flushed.Load(), generation: f.generation}
	for _, p := range f.shards {
		if !wanted(p.group) {
			continue
		}
		if err := o.write(w, p); err != nil {
			return err
		}
	}
	return nil
}

// sorter sorts the unflushed entries of one shard at a time.
type sorter struct {
	flushed uint32
	// generation is that of the snapshot.
	generation   uint32
	order, spare []sortable
	key          []byte
}

// sortable is the sort entry of a table entry. It has no pointers, because moving pointers is much
// slower during garbage collection.
type sortable struct {
	// word is the first eight bytes of the key after the common prefix of all keys being sorted. It
	// determines the order of most keys.
	word uint64
	ref  uint32
}

func (s sortable) key(chunks [][]byte) []byte { return entryAt(chunks, s.ref).key() }

func (o *sorter) write(w Sink, p frozenShard) error {
	o.gather(p)
	o.sort(p.chunks)
	o.key = layout.AppendPrefix(o.key[:0], p.table, p.group)
	for _, s := range o.order {
		e := entryAt(p.chunks, s.ref)
		key := append(o.key, e.key()...)
		o.key = key[:layout.PrefixSize]
		var err error
		if e.tombstone() {
			err = w.Delete(key)
		} else {
			err = w.Set(key, e.value())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// gather lists the unflushed entries. For a single generation it uses the dirty list. For several
// it scans the arena, which reads memory once and sequentially.
func (o *sorter) gather(p frozenShard) {
	o.order = o.order[:0]
	add := func(ref uint32, e entry) {
		if e.generation() > o.flushed && !e.dead() {
			o.order = append(o.order, sortable{ref: ref})
		}
	}
	if o.flushed+1 != o.generation {
		p.walk(add)
		return
	}
	for _, ref := range p.refs {
		add(ref, entryAt(p.chunks, ref))
	}
}

// sort puts the list in the order of keys. It is a radix sort of their words, from the last byte to
// the first, and passes over bytes that are the same in all.
func (o *sorter) sort(chunks [][]byte) {
	if len(o.order) < 2 {
		return
	}
	shared := o.sharedBytes(chunks)
	var differ uint64
	for i, s := range o.order {
		o.order[i].word = firstBytes(s.key(chunks)[shared:])
		differ |= o.order[i].word ^ o.order[0].word
	}
	for shift := 0; shift < 64; shift += 8 {
		if differ>>shift&0xff != 0 {
			o.sortByByte(shift)
		}
	}
	o.sortTies(chunks)
}

// sharedBytes returns the length of the common prefix of all keys.
func (o *sorter) sharedBytes(chunks [][]byte) int {
	shared := o.order[0].key(chunks)
	for _, s := range o.order {
		for !bytes.HasPrefix(s.key(chunks), shared) {
			shared = shared[:len(shared)-1]
		}
	}
	return len(shared)
}

// sortTies compares the keys that have the same word, which lie together.
func (o *sorter) sortTies(chunks [][]byte) {
	for rest := o.order; len(rest) > 0; {
		same := 1
		for same < len(rest) && rest[same].word == rest[0].word {
			same++
		}
		if same > 1 {
			slices.SortFunc(rest[:same], func(a, b sortable) int { return bytes.Compare(a.key(chunks), b.key(chunks)) })
		}
		rest = rest[same:]
	}
}

// sortByByte is a stable counting sort on one byte of the words.
func (o *sorter) sortByByte(shift int) {
	var next [256]int
	for _, s := range o.order {
		next[s.word>>shift&0xff]++
	}
	at := 0
	for b, count := range next {
		next[b], at = at, at+count
	}
	to := slices.Grow(o.spare[:0], len(o.order))[:len(o.order)]
	for _, s := range o.order {
		b := s.word >> shift & 0xff
		to[next[b]] = s
		next[b]++
	}
	o.order, o.spare = to, o.order
}

// firstBytes are the first eight bytes of a key, filled up with zeros. Where those of two keys
// differ, they are in the order of the keys.
func firstBytes(key []byte) uint64 {
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}
