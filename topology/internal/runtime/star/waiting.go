package star

import (
	"bytes"
	"hash/maphash"
	"iter"
)

// waiting finds the waits of a fact by its key. It is a hash table whose buckets are linked lists.
// Each new fact enters it and leaves it again, for which a map would allocate a key, and hash it
// twice more.
type waiting struct {
	seed maphash.Seed
	// buckets has a length that is a power of two, and at least twice the size.
	buckets []*waits
	size    int
}

// listing is the part of a waits value that belongs to the table waiting.
type listing struct {
	key  []byte
	hash uint64
	next *waits
}

const minBuckets = 64

func newWaiting() waiting {
	return waiting{seed: maphash.MakeSeed(), buckets: make([]*waits, minBuckets)}
}

func (t *waiting) bucket(hash uint64) **waits { return &t.buckets[hash&uint64(len(t.buckets)-1)] }

// find returns the waits of a key, or nil, and the hash to pass to add.
func (t *waiting) find(key []byte) (w *waits, hash uint64) {
	hash = maphash.Bytes(t.seed, key)
	w = *t.bucket(hash)
	for w != nil && (w.hash != hash || !bytes.Equal(w.key, key)) {
		w = w.next
	}
	return w, hash
}

// add lists w under a copy of key, which the table must not have yet.
func (t *waiting) add(key []byte, hash uint64, w *waits) {
	w.key, w.hash = append(w.key[:0], key...), hash
	t.link(w)
	t.size++
	if 2*t.size > len(t.buckets) {
		old := *t
		t.buckets = make([]*waits, 2*len(old.buckets))
		for moved := range old.all() {
			t.link(moved)
		}
	}
}

func (t *waiting) link(w *waits) {
	first := t.bucket(w.hash)
	w.next, *first = *first, w
}

// remove removes w, which the table must have.
func (t *waiting) remove(w *waits) {
	at := t.bucket(w.hash)
	for *at != w {
		at = &(*at).next
	}
	*at, w.next = w.next, nil
	t.size--
}

// all returns the listed waits. The loop may link the current one into other buckets.
func (t *waiting) all() iter.Seq[*waits] {
	return func(yield func(*waits) bool) {
		for _, w := range t.buckets {
			for w != nil {
				next := w.next
				if !yield(w) {
					return
				}
				w = next
			}
		}
	}
}
