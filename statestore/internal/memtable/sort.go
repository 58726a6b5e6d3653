package memtable

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// The tables in memory are hash tables, but a flush to the database on disk, the cold tier, writes
// an SSTable in key order. This file sorts the entries of a frozen view for that.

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
	flushed uint32 // the newest generation that the cold tier has
	// generation is that of the snapshot.
	generation uint32
	// order lists the entries being sorted. spare is scratch memory for the radix sort. key is the
	// buffer in which the key for the Sink is built.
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

// write gives w the unflushed entries of one shard in key order, and a deletion for each tombstone.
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

// A radix sort is used for at least radixFrom entries, below which a comparison sort is faster.
// maxRounds limits its recursion.
const radixFrom, maxRounds = 48, 8

// sort puts the list in the order of keys.
func (o *sorter) sort(chunks [][]byte) { o.sortPart(o.order, chunks, maxRounds) }

// sortPart sorts entries by their words, and then each run of equal words in the same way. Such
// runs are long if an operator stores many entries for one record key, because their keys all begin
// with it.
func (o *sorter) sortPart(part []sortable, chunks [][]byte, rounds int) {
	if len(part) < 2 {
		return
	}

	differ := setWords(part, chunks)
	// Use a comparison sort if the part is small, if the words cannot tell its keys apart, or if
	// the recursion is too deep.
	if len(part) < radixFrom || differ == 0 || rounds == 0 {
		slices.SortFunc(part, func(a, b sortable) int {
			if a.word != b.word {
				return cmp.Compare(a.word, b.word)
			}
			return bytes.Compare(a.key(chunks), b.key(chunks))
		})
		return
	}

	o.sortByWords(part, differ)
	for len(part) > 0 {
		same := 1
		for same < len(part) && part[same].word == part[0].word {
			same++
		}
		o.sortPart(part[:same], chunks, rounds-1)
		part = part[same:]
	}
}

// setWords sets the words of part, and returns the bits in which they differ.
func setWords(part []sortable, chunks [][]byte) (differ uint64) {
	shared := part[0].key(chunks)
	for _, s := range part[1:] {
		shared = commonPrefix(shared, s.key(chunks))
	}
	for i, s := range part {
		part[i].word = firstBytes(s.key(chunks)[len(shared):])
		differ |= part[i].word ^ part[0].word
	}
	return differ
}

// sortByWords is a radix sort from the last byte to the first. It skips the bytes that do not differ.
func (o *sorter) sortByWords(part []sortable, differ uint64) {
	o.spare = slices.Grow(o.spare[:0], len(part))
	from, to := part, o.spare[:len(part)]
	for shift := 0; shift < 64; shift += 8 {
		if differ>>shift&0xff != 0 {
			sortByByte(to, from, shift)
			from, to = to, from
		}
	}
	copy(part, from)
}

// sortByByte is a stable counting sort on one byte of the words.
func sortByByte(to, from []sortable, shift int) {
	var next [256]int
	for _, s := range from {
		next[s.word>>shift&0xff]++
	}
	at := 0
	for b, count := range next {
		next[b], at = at, at+count
	}
	for _, s := range from {
		b := s.word >> shift & 0xff
		to[next[b]] = s
		next[b]++
	}
}

// firstBytes returns the first eight bytes of a key as a big-endian number, padded with zeros. If
// the numbers of two keys differ, they have the same order as the keys.
func firstBytes(key []byte) uint64 {
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}
