package top

import (
	"bytes"
	"fmt"
)

// With ties, a list can have more than n rows, because equal rows share a place. This file numbers
// the places as ROW_NUMBER, RANK and DENSE_RANK do, and bounds the size of such a list.

// The values of top.ties.
const (
	breakTies = "row_number"
	rankTies  = "rank"
	denseTies = "dense_rank"
)

// With top.output: rows, a list with ties may have maxTiedBytes. Each change reads the whole list,
// so the number of rows must be limited too. For that, a row counts as at least leastTiedBytes.
const (
	maxTiedBytes, leastTiedBytes = 32 << 20, 1 << 10
	maxTiedRows                  = maxTiedBytes / leastTiedBytes
)

var (
	errTooManyTies = fmt.Errorf("with their ties, the first places have more than %d rows; rank by a further value",
		maxRows)
	errTiesTooLarge = fmt.Errorf("with their ties, the first places have more than %d MiB, at %d KiB or more for a row; "+
		"rank by a further value", maxTiedBytes>>20, leastTiedBytes>>10)
)

// places numbers the rows of a list, best first, and tells where the list ends.
type places struct {
	n     int
	terms []term
	// shared is true if equal rows share a place, and dense if no place is skipped after them.
	shared, dense bool
	// byBytes is true if maxTiedBytes bounds the list in place of maxRows.
	byBytes bool
	// rows and size count the rows so far. place and rank are those of the last one.
	rows, size, place int
	rank              []byte
}

// restart begins another list.
func (p *places) restart() { p.rows, p.size, p.place, p.rank = 0, 0, 0, p.rank[:0] }

// admits reports whether the next row belongs to the list, and counts it if so. key is its key in
// the tree, and text is the row. A row with the rank of the previous one shares its place if ties
// are shared. admits accepts one row beyond the bound on rows or bytes, so that this extra row is
// stored. A later pass over the stored rows then finds that the list has overflowed, and can report
// the error.
func (p *places) admits(key, text []byte) bool {
	if !p.shared {
		p.place = p.rows + 1
	} else if p.rows == 0 || !bytes.HasPrefix(key, p.rank) {
		p.rank = append(p.rank[:0], key[:rankSize(key, p.terms)]...)
		if p.dense {
			p.place++
		} else {
			p.place = p.rows + 1
		}
	}
	if p.place > p.n || p.overflows() {
		return false
	}
	p.rows++
	p.size += max(len(key), len(text), leastTiedBytes)
	return true
}

func (p *places) overflows() bool { return p.overflow() != nil }

// overflow returns the record error for a list that exceeds its bound, or nil.
func (p *places) overflow() error {
	switch {
	case p.byBytes && p.size > maxTiedBytes:
		return errTiesTooLarge
	case !p.byBytes && p.rows > maxRows:
		return errTooManyTies
	}
	return nil
}

// rankSize returns the length of the rank with which key begins; see appendTerm.
func rankSize(key []byte, terms []term) int {
	const exponentSize = 8
	rest := key
	for i := 0; i < len(terms) && len(rest) > 0; i++ {
		// A term starts with a byte for its kind. A number ends with a zero byte, and a text with
		// two. The bytes of a descending term are inverted unless it is null, and those after the
		// kind of a negative number are inverted once more. zero is what the zero byte has become.
		var zero byte
		if terms[i].descending {
			zero = ^zero
		}
		kind := rest[0] ^ zero
		rest = rest[1:]
		if kind == negativeTerm {
			zero = ^zero
		}
		switch kind {
		case negativeTerm, positiveTerm:
			_, rest, _ = bytes.Cut(rest[min(exponentSize, len(rest)):], []byte{zero})
		case stringTerm, composedTerm:
			_, rest, _ = bytes.Cut(rest, []byte{zero, zero})
		}
	}
	return len(key) - len(rest)
}
