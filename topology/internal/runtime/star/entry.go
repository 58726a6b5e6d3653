package star

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
)

// entry is what home stores about a fact. The stage Rows has the result, and keeps the rest as its
// parts: a byte of flags, the fields of a fact if factFlag is set, and whatever waits if waitsFlag is.
//
//	a fact     a link for each join, rest with its length, and with hiddenFlag wide with its length
//	the waits  the number of early answers, each as its count and its sized bytes, and then queue
type entry struct {
	// wide has the columns of a result, and rest those of Layout.rest. Both are nil without a fact.
	wide, rest []byte
	links      []link
	early      []earlyAnswer
	// queue has the versions that wait, oldest first. Each has its length in front. A version that
	// has found the queue empty is stored as it came. Any other is recordMark and a whole record.
	queue []byte
}

// earlyAnswer is the latest answer to a question that some versions have yet to claim.
type earlyAnswer struct {
	answer
	count uint64
}

const factFlag, hiddenFlag, waitsFlag = 1, 2, 4

// recordMark differs from the first byte of a version.
const recordMark = Fact + 1

// read sets e to views into the row and the parts of the stage Rows. e.links must have its length.
func (e *entry) read(result, parts []byte) error {
	e.wide, e.rest, e.early, e.queue = nil, nil, e.early[:0], nil
	clear(e.links)
	if len(parts) == 0 {
		return nil
	}

	flags, rest, ok := parts[0], parts[1:], true
	if flags&factFlag != 0 {
		for i := 0; i < len(e.links) && ok; i++ {
			rest, ok = e.links[i].cut(rest)
		}
		if ok {
			e.rest, rest, ok = sized.Cut(rest)
		}
		e.wide = result
		if ok && flags&hiddenFlag != 0 {
			e.wide, rest, ok = sized.Cut(rest)
		}
		if !ok || e.wide == nil {
			return errCorrupt
		}
	}
	if flags&waitsFlag == 0 {
		return nil
	}
	return e.readWaits(rest)
}

func (e *entry) readWaits(b []byte) error {
	answers, n := binary.Uvarint(b)
	if n <= 0 {
		return errCorrupt
	}
	for b = b[n:]; answers > 0; answers-- {
		var a earlyAnswer
		a.count, n = binary.Uvarint(b)
		if n <= 0 {
			return errCorrupt
		}

		var field []byte
		field, b, _ = sized.Cut(b[n:]) // read refuses the empty field of a failure
		if err := a.read(field, len(e.links)); err != nil {
			return err
		}
		e.early = append(e.early, a)
	}
	e.queue = b
	return nil
}

// appendParts appends nothing if e is empty. hidden is true if the fact has no result.
func (e *entry) appendParts(dst []byte, hidden bool, scratch *[]byte) []byte {
	waits := len(e.early)+len(e.queue) > 0
	if e.wide == nil && !waits {
		return dst
	}

	flags := len(dst)
	dst = append(dst, 0)
	if e.wide != nil {
		dst[flags] |= factFlag
		for i := range e.links {
			dst = e.links[i].append(dst)
		}
		dst = sized.Append(dst, e.rest)
	}
	if e.wide != nil && hidden {
		dst[flags] |= hiddenFlag
		dst = sized.Append(dst, e.wide)
	}
	if !waits {
		return dst
	}

	dst[flags] |= waitsFlag
	dst = binary.AppendUvarint(dst, uint64(len(e.early)))
	for i := range e.early {
		*scratch = e.early[i].answer.append((*scratch)[:0])
		dst = sized.Append(binary.AppendUvarint(dst, e.early[i].count), *scratch)
	}
	return append(dst, e.queue...)
}

// findEarly returns the index of the early answer to a question, or -1.
func (e *entry) findEarly(join int, question []byte) int {
	return slices.IndexFunc(e.early, func(a earlyAnswer) bool {
		return a.join == join && string(a.question) == string(question)
	})
}

// passes reports whether the fact has a result of the first joins of a star.
func (e *entry) passes(joins []Join) bool {
	for i := range joins {
		if joins[i].Inner && !e.links[i].matched {
			return false
		}
	}
	return e.wide != nil
}
