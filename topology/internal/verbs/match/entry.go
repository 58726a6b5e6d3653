package match

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// This file has the stored form of a key's partial matches. Each record that fits the start of the
// pattern begins an attempt, and an attempt has a run for each way in which its records fit so far.
// Runs that behave alike may be parked in another table; see parking.go.

var errCorrupt = step.Fatal(errors.New("a partial match in the state is corrupt"))

// complete is the value of run.step in a run that is a match. Such a run takes no more records. It
// stays only until the earlier attempts are decided, because their matches could discard it.
const complete = -1

// parkedMark is the byte that announces entry.parked in a stored entry. It is the varint -1. No run
// begins with it, because a run begins with the positive number of a record.
const parkedMark = 1

// run is one way in which records fit the beginning of the pattern.
type run struct {
	// first is the number of the first record, which identifies the attempt. start is its event time.
	first, start int64
	// resume is the number of the earliest record that may start a match after this one, or 0.
	resume int64
	// step is the index of the pattern's step that has taken the last record, and count is the
	// number of records in that step. In a step without an upper bound, count stops at the lower
	// bound, because higher counts make no difference there.
	step, count int
	// cells are never changed in place, so runs may share them.
	cells [][]byte
}

func (r *run) size() (bytes int) {
	for _, cell := range r.cells {
		bytes += 1 + len(cell)
	}
	return bytes
}

// entry is the state of a key. It is stored as varints in the order of the fields, with the cells of
// each run after its numbers, as sized.Append writes them.
type entry struct {
	// taken is the number of the last record that a run has taken, from 1. last is its event time.
	taken, last int64
	// timer is the time of a timer that has yet to fire, or record.EndOfTime.
	timer int64
	// parked is stored after parkedMark, and only if it has runs. Checkpoints of the oldest state
	// format (plan version 0) never have it.
	parked parked
	// runs are ordered by attempt, and within an attempt by preference: the run that the greedy and
	// reluctant quantifiers favor comes first.
	runs []run

	// lists is the memory of run.cells.
	lists [][]byte
}

func appendVarints(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendVarint(dst, n)
	}
	return dst
}

func cutVarints(src []byte, numbers ...*int64) (rest []byte, ok bool) {
	for _, n := range numbers {
		var size int
		*n, size = binary.Varint(src)
		if size <= 0 {
			return nil, false
		}
		src = src[size:]
	}
	return src, true
}

func (r *run) appendTo(dst []byte) []byte {
	dst = appendVarints(dst, r.first, r.start, r.resume, int64(r.step), int64(r.count))
	for _, cell := range r.cells {
		dst = sized.Append(dst, cell)
	}
	return dst
}

func (e *entry) appendTo(dst []byte) []byte {
	dst = appendVarints(dst, e.taken, e.last, e.timer)
	if p := &e.parked; p.count() > 0 {
		dst = appendVarints(append(dst, parkedMark), p.head, p.tail, p.bytes)
		dst = p.delta.appendTo(sized.Append(dst, p.tested))
	}
	for i := range e.runs {
		dst = e.runs[i].appendTo(dst)
	}
	return dst
}

// decode sets e to views into stored, which is empty for a key without runs. steps is the number of
// steps in the pattern, and cells is the number of cells in each run.
func (e *entry) decode(stored []byte, steps, cells int) error {
	*e = (entry{timer: record.EndOfTime, runs: e.runs[:0], lists: e.lists[:0]})
	if len(stored) == 0 {
		return nil
	}
	rest, ok := cutVarints(stored, &e.taken, &e.last, &e.timer)
	if len(rest) > 0 && rest[0] == parkedMark {
		rest, ok = e.cutParked(rest[1:], steps, cells)
	}
	for ok && len(rest) > 0 {
		var r run
		rest, ok = e.cutRun(&r, rest, steps, cells)
		e.runs = append(e.runs, r)
	}
	if !ok {
		return errCorrupt
	}
	return nil
}

// cutParked decodes e.parked from the start of src. ok is false if the bytes are corrupt, which
// includes a count of zero parked runs, and an entry without a following run to serve as their
// proxy.
func (e *entry) cutParked(src []byte, steps, cells int) (rest []byte, ok bool) {
	p := &e.parked
	rest, ok = cutVarints(src, &p.head, &p.tail, &p.bytes)
	if ok {
		p.tested, rest, ok = sized.Cut(rest)
	}
	if ok {
		rest, ok = e.cutRun(&p.delta, rest, steps, cells)
	}
	return rest, ok && p.count() > 0 && len(rest) > 0
}

// cutRun decodes r from the start of src. ok is false if the bytes are cut short, or if they name a
// step that the pattern does not have.
func (e *entry) cutRun(r *run, src []byte, steps, cells int) (rest []byte, ok bool) {
	var index, count int64
	rest, ok = cutVarints(src, &r.first, &r.start, &r.resume, &index, &count)
	ok = ok && index >= complete && index < int64(steps)
	from := len(e.lists)
	for i := 0; i < cells && ok; i++ {
		var cell []byte
		cell, rest, ok = sized.Cut(rest)
		e.lists = append(e.lists, cell)
	}
	r.step, r.count, r.cells = int(index), int(count), e.lists[from:]
	return rest, ok
}

// cutAttempt returns the runs of the first attempt, and the others.
func cutAttempt(runs []run) (attempt, rest []run) {
	n := 1
	for n < len(runs) && runs[n].first == runs[0].first {
		n++
	}
	return runs[:n], runs[n:]
}
