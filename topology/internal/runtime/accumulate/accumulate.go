// Package accumulate compiles aggregate functions and keeps their accumulators as bytes.
//
// Accumulators are commutative and mergeable: a result depends neither on the order in which values
// are added nor on how they are divided among accumulators that are merged.
//
// The accumulator of a list of fields is the slot of each field, followed by the tails of the
// fields in the same order. A slot has a fixed size. If the function has a tail, the last four
// bytes of the slot are the length of that tail. All numbers are big endian, and zeroed slots are
// empty. The type that implements a function describes its slot and its tail. These bytes are part
// of checkpoints.
//
// A field or a column is one call of an aggregate function, such as sum(amount). To retract a value
// is to remove it from an accumulator again, as when a row of a table changes. A function such as
// first depends on the order of the records, so it stores each value with the position of its
// record. A position is a byte string that sorts in the order of the records, and is passed in the
// parameters named order. An edit is a change of the pipeline while its operators have state.
package accumulate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/headroom"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// ErrOverflow is the error of a sum that is too large for an int or a float.
var ErrOverflow = errors.New("the sum does not fit into 64 bits")

var errCorrupt = step.Fatal(errors.New("the accumulator of an aggregate in the state is corrupt"))

// cell is the accumulator of one field. A function changes the slot in place. It may change the tail
// in place too, or replace it by memory of its own, but it never appends to it.
type cell struct{ slot, tail []byte }

// function implements a Function for one field.
type function interface {
	// add adds a value that is not null. weight is 1, or -1 to retract the value.
	add(c *cell, v row.Value, order []byte, weight int64) error
	merge(c *cell, other cell) error
	result(c cell) (row.Value, error)
}

const countSize, lengthSize = 8, 4

func readInt(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

func putInt(b []byte, n int64) { binary.BigEndian.PutUint64(b, uint64(n)) }

func addInt(b []byte, n int64) { putInt(b, readInt(b)+n) }

// field is a function with the place of its slot in the accumulator. The function's own bytes are
// from start to end. If it has a tail, the four bytes with the tail's length follow at end.
type field struct {
	function
	kind       Function
	name       string
	start, end int
	hasTail    bool
	argument   row.Type
	// addsFloats is true for a sum or an avg of ints and floats, which the Go type sum implements.
	// addInPlace then updates the slot directly, in the layout of that type.
	addsFloats bool
}

// Accumulators works on the accumulators of a list of fields. It belongs to one goroutine.
type Accumulators struct {
	// size is the length of all slots. ordered and distinct are the results of Ordered and
	// Distinct.
	fields   []field
	size     int
	ordered  bool
	distinct []int
	// These have indexes of fields. all lists every field, and totals those that may overflow, which
	// Admit checks. keeping lists those that store one of their arguments: min, max, first and last.
	// FirstTails reserves room for those. limited lists those that AdmitLimits checks.
	all, totals, keeping, limited []int
	// lengths has the offset in the accumulator of each tail's length. left is the memory for the
	// result of addInPlace.
	lengths, left []int
	// positioned is true after ComparePositions.
	positioned bool
	// onlyCounts is true if every field is a count. Add and Merge then need no cells.
	onlyCounts bool
	// cells and others are the parts of the accumulators of the current call.
	cells, others []cell
	// packed is the last accumulator that a call has returned in memory of its own. The caller may
	// pass it in again, so join builds the next one in spare, and then swaps the two.
	packed, spare []byte
}

// New returns the Accumulators of fields.
func New(fields Fields) (*Accumulators, error) {
	a := &Accumulators{cells: make([]cell, len(fields)), others: make([]cell, len(fields))}
	a.left = make([]int, len(fields))
	for i, described := range fields {
		kind, known := Parse(described.Function)
		if !known {
			return nil, fmt.Errorf("field %s has the function %q, which this version of Weir does not know",
				described.Name, described.Function)
		}
		// A function such as a sum of distinct values has the accumulator of its plain form, the sum.
		f, size, err := newFunction(kind.plain(), described)
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", described.Name, err)
		}
		_, fixed := f.(counter)
		a.fields = append(a.fields, field{
			function: f, kind: kind, name: described.Name, start: a.size, end: a.size + size, hasTail: !fixed,
		})
		a.fields[i].argument, _ = row.ParseType(described.Type) // count() has none
		a.size += size
		if !fixed {
			a.lengths = append(a.lengths, a.size)
			a.size += lengthSize
		}
		a.classify(i)
	}
	a.onlyCounts = !slices.ContainsFunc(fields, func(f Field) bool { return f.Function != Count.String() })
	return a, nil
}

// classify adds a field to the lists that it belongs to.
func (a *Accumulators) classify(i int) {
	f := &a.fields[i]
	_, f.addsFloats = f.function.(*sum)
	a.all = append(a.all, i)
	a.ordered = a.ordered || f.kind.Ordered()
	switch {
	case f.kind.Distinct():
		a.distinct = append(a.distinct, i)
	case f.mayOverflow():
		a.totals = append(a.totals, i)
	case f.kind == Min, f.kind == Max, f.kind == First, f.kind == Last:
		a.keeping = append(a.keeping, i)
	case f.kind.Collects(), f.hasLimit(): // RunIn removes the lists that need no check
		a.limited = append(a.limited, i)
	}
}

// newFunction returns the implementation of kind for the field f, and the size of its slot in
// bytes, without the length of the tail.
func newFunction(kind Function, f Field) (_ function, slotSize int, err error) {
	isDecimal := f.Type == row.Decimal.String()
	switch kind {
	case Count, CountDistinct:
		return counter{supplied: kind == CountDistinct}, countSize, nil
	case Sum, Avg:
		if isDecimal {
			return &decimalSum{average: kind == Avg, total: exact{decimal: true}, term: exact{decimal: true}}, countSize, nil
		}
		return &sum{average: kind == Avg}, sumSize, nil
	case Stddev, StddevPop, VarSamp, VarPop:
		return newDeviation(kind, isDecimal), countSize, nil
	case Min, Max:
		return &extreme{greatest: kind == Max}, row.FixedSize, nil
	case First, Last:
		return &edge{last: kind == Last}, row.FixedSize, nil
	case ApproxDistinct:
		return new(cardinality), 0, nil
	}
	parameter, err := parseParameter(kind, f.Parameter)
	switch {
	case kind.Sorts():
		return &sortedCollection{collection: newCollection(f, kind == CollectDistinct)}, countSize, err
	case kind == CollectOnce:
		return &firstOccurrences{collection: newCollection(f, false), listed: map[string]bool{}}, countSize, err
	case kind == Collect:
		return new(newCollection(f, false)), countSize, err
	case kind == Percentile:
		return &percentile{percent: parameter}, countSize, err
	}
	return &continuous{field: f, fraction: parameter}, countSize + 1, err
}

// RunIn gives the lists the limits that they have in the operator of ctx.
func (a *Accumulators) RunIn(ctx *verb.Context) {
	for _, f := range a.fields {
		if list, ok := f.function.(interface{ runIn(*verb.Context) }); ok {
			list.runIn(ctx)
		}
	}
	a.limited = slices.DeleteFunc(a.limited, func(i int) bool { return !a.fields[i].hasLimit() })
}

// Size returns the length of an empty accumulator, which consists of zeros.
func (a *Accumulators) Size() int { return a.size }

// Ordered reports whether Add needs the order of the records.
func (a *Accumulators) Ordered() bool { return a.ordered }

// Distinct returns the indexes of the fields for which Function.Distinct is true.
func (a *Accumulators) Distinct() []int { return a.distinct }

// Empty returns an empty accumulator. It is valid until the next call of Add, Retract, Merge or
// Empty, to which it may be passed.
func (a *Accumulators) Empty() []byte {
	a.packed = slices.Grow(a.packed[:0], a.size)[:a.size]
	clear(a.packed)
	return a.packed
}

// Count returns the number of values in a count, a count_distinct, a sum or an avg.
func (a *Accumulators) Count(acc []byte, column int) int64 {
	return readInt(acc[a.fields[column].start:])
}

// SetCount sets the result of Count. An accumulator does not store the distinct values of a
// count_distinct field, so the caller stores them itself, and sets their number with SetCount.
func (a *Accumulators) SetCount(acc []byte, column int, n int64) {
	putInt(acc[a.fields[column].start:], n)
}

// Add adds the values of Arguments.Eval to acc. order returns the position of the record as bytes. If
// order is nil, the record follows all earlier ones.
//
// Add returns the new accumulator. If that has the same length as acc, it is acc itself, changed in
// place. Otherwise it is valid only until the next call of Add, Retract, Merge or Empty, to which it
// may be passed. Errors are marked by step.Fatal.
func (a *Accumulators) Add(acc []byte, values []row.Value, order func() []byte) ([]byte, error) {
	var position []byte
	if a.ordered && order != nil {
		position = order()
	}
	return a.add(acc, values, position, 1)
}

// Retract undoes an Add of values. The values must be null for functions other than count, sum, avg
// and stddev. The result is like that of Add.
func (a *Accumulators) Retract(acc []byte, values []row.Value) ([]byte, error) {
	return a.add(acc, values, nil, -1)
}

// add implements Add, with weight 1, and Retract, with weight -1. For a count field, the
// element of values is a bool that tells whether the record is counted.
func (a *Accumulators) add(acc []byte, values []row.Value, order []byte, weight int64) ([]byte, error) {
	if a.onlyCounts && len(acc) == a.size {
		for i := range a.fields {
			if values[i].Bool() {
				addInt(acc[i*countSize:], weight)
			}
		}
		return acc, nil
	}
	return a.addFrom(acc, 0, values[:len(a.fields)], order, weight)
}

// addFrom adds values to the fields from first on. It first adds all that it can in place, and
// takes acc apart only for the remaining values. order is the position of the record. If it is
// empty, addInPlace takes the record to be later than all that were added before.
func (a *Accumulators) addFrom(acc []byte, first int, values []row.Value, order []byte, weight int64) ([]byte, error) {
	if !a.isWhole(acc) {
		return nil, errCorrupt
	}
	left := a.addInPlace(acc, first, values, len(order) > 0, weight)
	if len(left) == 0 {
		return acc, nil
	}

	if err := a.split(acc, a.cells); err != nil {
		return nil, err
	}
	for _, i := range left {
		if err := a.fields[i].add(&a.cells[i], values[i-first], order, weight); err != nil {
			return nil, step.Fatal(err)
		}
	}
	return a.join(acc), nil
}

// Merge adds the values of src to dst. The result is like that of Add.
func (a *Accumulators) Merge(dst, src []byte) ([]byte, error) {
	if a.onlyCounts && len(dst) == a.size && len(src) == a.size {
		for at := 0; at < a.size; at += countSize {
			addInt(dst[at:], readInt(src[at:]))
		}
		return dst, nil
	}
	if err := a.split(dst, a.cells); err != nil {
		return nil, err
	}
	if err := a.split(src, a.others); err != nil {
		return nil, err
	}
	for i := range a.fields {
		if err := a.fields[i].merge(&a.cells[i], a.others[i]); err != nil {
			return nil, step.Fatal(err)
		}
	}
	return a.join(dst), nil
}

// split sets cells to views into acc.
func (a *Accumulators) split(acc []byte, cells []cell) error {
	if len(acc) < a.size {
		return errCorrupt
	}
	rest := acc[a.size:]
	for i := range a.fields {
		f := &a.fields[i]
		cells[i].slot = acc[f.start:f.end]
		if !f.hasTail {
			continue
		}
		n := uint64(binary.BigEndian.Uint32(acc[f.end:]))
		if n > uint64(len(rest)) {
			return errCorrupt
		}
		cells[i].tail, rest = rest[:n:n], rest[n:]
	}
	if len(rest) > 0 {
		return errCorrupt
	}
	return nil
}

// join returns acc with the tails of a.cells. If no tail has changed its length, it copies them
// into acc. Otherwise it builds the accumulator in a.spare, and copies that back only if the total
// length is the same.
func (a *Accumulators) join(acc []byte) []byte {
	moved := false
	for i := range a.fields {
		if f, n := &a.fields[i], uint32(len(a.cells[i].tail)); f.hasTail && n != binary.BigEndian.Uint32(acc[f.end:]) {
			binary.BigEndian.PutUint32(acc[f.end:], n)
			moved = true
		}
	}
	if !moved {
		for i, rest := 0, acc[a.size:]; len(rest) > 0; i++ {
			rest = rest[copy(rest, a.cells[i].tail):]
		}
		return acc
	}

	size := a.size
	for i := range a.cells {
		size += len(a.cells[i].tail)
	}
	a.spare = append(headroom.Grow(a.spare, size), acc[:a.size]...)
	for i := range a.cells {
		a.spare = append(a.spare, a.cells[i].tail...)
	}
	if len(a.spare) == len(acc) {
		copy(acc, a.spare)
		return acc
	}
	acc = a.spare
	// Scratch returns nil for a large buffer, so that a does not hold on to its memory.
	a.packed, a.spare = headroom.Scratch(acc), a.packed
	return acc
}

// Results sets the first elements of dst to the results of the fields. They are views into acc and a,
// valid until the next call. An error that is not marked by step.Fatal is a result out of range.
func (a *Accumulators) Results(acc []byte, dst []row.Value) error {
	return a.ResultsOf(acc, a.all, dst)
}

// ResultsOf sets the elements of dst for the listed fields to their results, and leaves the others
// unchanged. The results are views into acc and a, valid until the next call.
func (a *Accumulators) ResultsOf(acc []byte, fields []int, dst []row.Value) (err error) {
	if err := a.split(acc, a.cells); err != nil {
		return err
	}
	for _, i := range fields {
		if dst[i], err = a.fields[i].result(a.cells[i]); err != nil {
			return columnerror.Wrap(a.fields[i].name, err)
		}
	}
	return nil
}

// AppendJSON appends the results as an object. A result that is out of range is {"error": "…"}.
func (a *Accumulators) AppendJSON(dst, acc []byte) ([]byte, error) {
	if err := a.split(acc, a.cells); err != nil {
		return nil, err
	}
	dst = append(dst, '{')
	for i, f := range a.fields {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(lazyjson.AppendQuoted(dst, []byte(f.name)), ':')
		v, err := f.result(a.cells[i])
		switch {
		case errors.Is(err, errCorrupt):
			return nil, err
		case err != nil:
			dst = append(lazyjson.AppendQuoted(append(dst, `{"error":`...), []byte(err.Error())), '}')
		default:
			if dst, err = v.AppendJSON(dst); err != nil {
				return nil, err
			}
		}
	}
	return append(dst, '}'), nil
}

// counter implements count and count_distinct. The slot is the count, and there is no tail.
// supplied is true for count_distinct, whose caller sets the count with SetCount.
type counter struct{ supplied bool }

func (f counter) add(c *cell, v row.Value, _ []byte, weight int64) error {
	if !f.supplied && v.Bool() {
		addInt(c.slot, weight)
	}
	return nil
}

func (counter) merge(c *cell, other cell) error {
	addInt(c.slot, readInt(other.slot))
	return nil
}

func (counter) result(c cell) (row.Value, error) { return row.OfInt(readInt(c.slot)), nil }
