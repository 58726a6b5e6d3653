package match

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// A partial match, called a run, does not store its records. It stores only the values that a later
// condition or the result will read, such as sum(amount) or first(price). Each such value is a
// cell. A cell is either an aggregate, or positional: a field of the first or the last record, or
// of one at some offset from it.

// Cell describes a value that each run stores. The bytes of a cell are empty before its first record.
//
// After that, an aggregate has its accumulator. A positional cell has a list of up to Offset+1 rows
// of one column, each as sized.Append writes it, and its value is the element at Offset. For the
// function last, the list begins with the newest record. For first, it begins with the oldest. The
// elements before Offset then only count records, and are empty because their values are never read.
type Cell struct {
	accumulate.Field
	// Variable is empty if the cell covers all records of the match.
	Variable string `json:"variable,omitempty"`
	// Positional is true for first and last, which select one record. Offset is the distance of
	// that record from the first or the last one: last(price, 1) reads the last record but one.
	Positional bool `json:"positional,omitempty"`
	Offset     int  `json:"offset,omitempty"`
	// Tested is true if a condition reads the cell.
	Tested bool `json:"tested,omitempty"`
}

// unknown is the content of a cell that an edit has added after its run had started. A field of
// select that reads such a cell is null, and a condition that reads it is false.
const unknown = "\xff"

// describe returns the text of the call that fills the cell, with the given argument. For the
// variable failed and the argument ip, that may be last(failed.ip).
func (c Cell) describe(argument string) string {
	c.Argument = strings.Trim(c.Variable+"."+argument, ".")
	if c.Offset > 0 {
		c.Parameter = fmt.Sprint(c.Offset)
	}
	// The aggregates first and last are spelled first_value and last_value in this verb.
	if name := c.Function + "_value"; !c.Positional && skipsNulls[name] != "" {
		c.Function = name
	}
	return c.Field.String()
}

// same reports whether two cells store the same value, so that one can continue the other after an
// edit.
func (c Cell) same(other Cell) bool {
	return c.Type == other.Type && c.describe("") == other.describe("") && c.SameCall(other.Field)
}

// source returns the index of the stored cell that c continues, or -1. It prefers one that is as
// exact as c.
func (c Cell) source(stored []Cell) int {
	if i := slices.IndexFunc(stored, func(was Cell) bool { return c.same(was) && c.Exact == was.Exact }); i >= 0 {
		return i
	}
	return slices.IndexFunc(stored, c.same)
}

// cellCodec reads and extends the bytes of one Cell. It belongs to one goroutine.
type cellCodec struct {
	// aggregate is nil for a positional cell. Only such a cell uses schema, offset and last.
	aggregate *accumulate.Accumulators
	schema    row.Schema
	offset    int
	last      bool
	result    [1]row.Value
}

func newCellCodec(c Cell) (codec *cellCodec, err error) {
	t, _ := row.ParseType(c.Type) // fails for count(), which has no argument and so no type
	codec = &cellCodec{offset: c.Offset, last: c.Function == "last"}
	codec.schema.Columns = []row.Column{{Name: c.Name, Type: t}}
	if !c.Positional {
		codec.aggregate, err = accumulate.New(accumulate.Fields{c.Field})
	}
	return codec, err
}

// fromOffset skips the first c.offset elements of a list, and reports whether it has that many.
func (c *cellCodec) fromOffset(list []byte) (rest []byte, reached bool) {
	rest, reached = list, true
	for i := 0; i < c.offset && reached; i++ {
		_, rest, reached = sized.Cut(rest)
	}
	return rest, reached
}

// isFirst reports whether the cell is a position that counts from the first record.
func (c *cellCodec) isFirst() bool { return c.aggregate == nil && !c.last }

// final reports whether no further record changes the cell. That is so for an unknown cell, and for
// a cell of the function first once it has the record at its offset.
func (c *cellCodec) final(cell []byte) bool {
	if !c.isFirst() {
		return string(cell) == unknown
	}
	rest, _ := c.fromOffset(cell)
	return len(rest) > 0 || string(cell) == unknown
}

// appendPosition appends a positional cell with one more record, whose row is element.
func (c *cellCodec) appendPosition(dst, cell, element []byte) []byte {
	rest, reached := c.fromOffset(cell)
	if c.last {
		return append(sized.Append(dst, element), cell[:len(cell)-len(rest)]...)
	}
	if !reached {
		element = nil
	}
	return sized.Append(append(dst, cell...), element)
}

// appendAggregate appends an accumulator with one more value.
func (c *cellCodec) appendAggregate(dst, cell []byte, value []row.Value) ([]byte, error) {
	start := len(dst)
	dst = append(dst, c.accumulator(cell)...)
	added, err := c.aggregate.Add(dst[start:], value, nil)
	return append(dst[:start], added...), err
}

// merged combines two cells that cover consecutive records into a new cell. It must not be called for
// a cell of the function first, which does not keep the values before its offset.
func (c *cellCodec) merged(earlier, later []byte) ([]byte, error) {
	switch {
	case len(earlier) == 0, len(later) == 0:
		return slices.Concat(earlier, later), nil
	case c.aggregate != nil:
		both, err := c.aggregate.Merge(slices.Clone(earlier), later)
		return slices.Clone(both), err
	}

	// A cell of the function last has the newest record first, and keeps offset+1 elements.
	list := slices.Concat(later, earlier)
	rest, _ := c.fromOffset(list)
	if len(rest) > 0 {
		_, rest, _ = sized.Cut(rest)
	}
	return slices.Clone(list[:len(list)-len(rest)]), nil
}

func (c *cellCodec) accumulator(cell []byte) []byte {
	if len(cell) == 0 {
		return c.aggregate.Empty()
	}
	return cell
}

// value returns the result of a cell that is not unknown. It is valid until the next call of c.
func (c *cellCodec) value(cell []byte) (row.Value, error) {
	if c.aggregate != nil {
		err := c.aggregate.Results(c.accumulator(cell), c.result[:])
		return c.result[0], err
	}
	rest, _ := c.fromOffset(cell)
	if len(rest) == 0 {
		return row.Value{}, nil
	}
	element, _, _ := sized.Cut(rest)
	v, err := c.schema.Get(element, 0)
	if err != nil {
		return v, errCorrupt
	}
	return v, nil
}
