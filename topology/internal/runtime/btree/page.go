package btree

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/step"
)

// The lengths in a page are uvarints. A first byte below 0x80 is thus a whole length, called a
// short length here. The fast paths in this file rely on that.

// page is a stored node that is read without decoding it. A position is an index into the field
// bytes at which an entry begins, or the length of that field. A parameter called at is a position.
type page struct {
	bytes []byte
	// start is the position of the first entry.
	start int
	inner bool
	// corrupt is set when a method meets an entry that is cut short. The method treats it as the last.
	corrupt bool
}

// open makes p a view of stored, and returns the number that the tree will give to its next new
// node. Only the root stores that number; see node.go. A node without entries is corrupt, because a
// node is removed when it becomes empty.
func (p *page) open(stored []byte) (next uint64, err error) {
	if len(stored) == 0 || stored[0] > innerNode {
		return 0, ErrCorrupt
	}
	next, size := binary.Uvarint(stored[1:])
	if size <= 0 || 1+size == len(stored) {
		return 0, ErrCorrupt
	}
	p.bytes, p.start, p.inner, p.corrupt = stored, 1+size, stored[0] == innerNode, false
	return next, nil
}

func (p *page) err() error {
	if p.corrupt {
		return step.Fatal(ErrCorrupt)
	}
	return nil
}

// entry returns the entry at a position, and the position of the next one.
func (p *page) entry(at int) (key, value []byte, next int) {
	key, rest, ok := sized.Cut(p.bytes[at:])
	if ok {
		value, rest, ok = sized.Cut(rest)
	}
	if !ok {
		p.corrupt = true
	}
	return key, value, len(p.bytes) - len(rest)
}

// uniformSize looks at the seekStride entries that begin at a position. If they all have the same
// short key length and the same short value length, it returns the stored size of one entry, and
// otherwise 0. It is faster than walking the entries, because the processor can load all the
// lengths in parallel.
func (p *page) uniformSize(at int) int {
	b := p.bytes[at:]
	if len(b) == 0 || int(b[0])+1 >= len(b) {
		return 0
	}
	key, values := b[0], b[int(b[0])+1:]
	value := values[0]
	// key and value are lengths here. Each of them takes one byte itself.
	size := 2 + int(key) + int(value)
	if key|value >= 0x80 || seekStride*size > len(b) {
		return 0
	}

	var differences byte
	for i := size; i < seekStride*size; i += size {
		differences |= (b[i] ^ key) | (values[i] ^ value)
	}
	if differences != 0 {
		return 0
	}
	return size
}

// skip returns the position that is seekStride entries after at, or the end.
func (p *page) skip(at int) int {
	if size := p.uniformSize(at); size > 0 {
		return at + seekStride*size
	}

	b := p.bytes
	for fields := 2 * seekStride; fields > 0 && at < len(b); fields-- {
		if length := int(b[at]); length < 0x80 {
			at += 1 + length
		} else {
			_, rest, _ := sized.Cut(b[at:])
			at = len(b) - len(rest)
		}
	}
	return min(at, len(b))
}

// The head of a key is its first headBytes bytes, which can be compared as one integer. In most
// trees, the head is a time or a number.
const headBytes = 8

// passHeads is a fast start for seek. Starting at a position, it skips the entries whose heads are
// below that of key. stop is the position of the first entry that it has not skipped. before is the
// position of the last skipped one, or 0.
//
// It stops early at a key of another length than the first, and at a large or corrupt value. Because
// the length of the keys is fixed, finding the next entry takes only one load from memory, that of
// the value's length.
func (p *page) passHeads(at int, key []byte) (before, stop int) {
	b := p.bytes
	// Both key and the first stored key must have a whole head, and the stored length must be
	// short.
	if len(key) < headBytes || at >= len(b) || b[at] < headBytes || b[at] >= 0x80 {
		return 0, at
	}

	head, length := binary.BigEndian.Uint64(key), int(b[at])
	// The stored key begins at at+1, and the length of its value follows it. That length is decoded
	// here if it has one or two bytes. A longer one gives a size of at least 1<<14.
	for at+length+2 < len(b) && int(b[at]) == length && binary.BigEndian.Uint64(b[at+1:at+1+headBytes]) < head {
		value, size := at+length+2, int(b[at+length+1])
		if size >= 0x80 {
			size = size&0x7f | int(b[value])<<7
			value++
		}
		if size >= 1<<14 || value+size > len(b) {
			break
		}
		before, at = at, value+size
	}
	return before, at
}

// seekStride is the number of entries that seek passes with one comparison.
const seekStride = 8

// seek searches forward from a position, and returns the position of the first entry whose key is not
// below key. before is the position of the entry in front of that one, or 0 if seek has passed none.
func (p *page) seek(at int, key []byte) (before, found int) {
	before, at = p.passHeads(at, key)
	// Advance by seekStride entries while the keys are below key, and then by single entries.
	for far := at; far < len(p.bytes); far = p.skip(far) {
		if k, _, _ := sized.Cut(p.bytes[far:]); bytes.Compare(k, key) >= 0 {
			break
		}
		at = far
	}
	for at < len(p.bytes) {
		k, _, next := p.entry(at)
		if bytes.Compare(k, key) >= 0 {
			break
		}
		before, at = at, next
	}
	return before, at
}

// find searches forward from a position for key, and returns the range [from, to) of its entry.
// Without such an entry, the range is empty, and lies where the entry belongs. before is the
// position of the entry in front, or 0 if find has passed none.
func (p *page) find(at int, key []byte) (before, from, to int) {
	before, from = p.seek(at, key)
	if from < len(p.bytes) {
		if k, _, next := p.entry(from); bytes.Equal(k, key) {
			return before, from, next
		}
	}
	return before, from, from
}

// child returns the position of the link to the child that may hold key. p must be an inner node,
// in which each entry's key is a lower bound of its child's keys. The first child has no lower
// bound, and its stored key means nothing, so the search begins at the second entry.
func (p *page) child(key []byte) int {
	_, _, second := p.entry(p.start)
	before, from, to := p.find(second, key)
	if from < to {
		return from
	}
	return max(before, p.start)
}

// payload returns the size of the keys and values between two positions.
func (p *page) payload(from, to int) (size int) {
	for each := p.uniformSize(from); each > 0 && from+seekStride*each <= to; each = p.uniformSize(from) {
		size, from = size+seekStride*(each-2), from+seekStride*each
	}
	for b := p.bytes; from < to; {
		if length := int(b[from]); length < 0x80 {
			size, from = size+length, from+1+length
		} else {
			field, rest, _ := sized.Cut(b[from:])
			size, from = size+len(field), len(b)-len(rest)
		}
	}
	return size
}
