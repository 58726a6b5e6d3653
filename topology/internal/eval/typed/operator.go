package typed

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/intmath"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// This file compiles the comparisons, the arithmetic and the operator "in" of pipeline files.

// outcomes has the results of each comparison for less, equal and greater.
var outcomes = map[string][3]bool{
	"==": {false, true, false}, "!=": {true, false, true},
	"<": {true, false, false}, "<=": {true, true, false},
	">": {false, false, true}, ">=": {false, true, true},
}

// binary is an operation with its registers. Its instructions handle the common kinds themselves, and
// call the general definition for the others.
type binary struct {
	out, x, y *Register
	general   Operation
	// holds is set for a comparison, and ints and decimals for arithmetic.
	holds    [3]bool
	ints     func(x, y int64) (int64, error)
	decimals func(x, y decimal.Small) (decimal.Small, bool)
}

// operation compiles the operator or function fn, which general defines for all values. With two
// constant operands, it computes the result now, unless that fails. Comparisons and +, -, * and %
// get faster instructions for the common kinds.
func (c *compiler) operation(fn string, general Operation, x, y *Register) *Register {
	if c.general != nil { // compiling a General, which gets no optimizations
		return c.define(func() (row.Value, error) { return general(x.Value, y.Value) })
	}
	if x != nil && y != nil && x.constant && y.constant {
		if v, err := general(x.Value, y.Value); err == nil {
			return c.Constant(v)
		}
	}
	return c.Emit(fn, func(out *Register) Instruction {
		o := &binary{out: out, x: x, y: y, general: general}
		if holds, ok := outcomes[fn]; ok {
			o.holds = holds
			return Compare(out, x, y, holds, o.compare)
		}
		switch fn {
		case "+":
			o.ints, o.decimals = intmath.Add, decimal.Small.Add
		case "-":
			o.ints, o.decimals = intmath.Subtract, decimal.Small.Subtract
		case "*":
			o.ints, o.decimals = intmath.Multiply, decimal.Small.Multiply
		case "%":
			return o.remainder
		default:
			return o.apply
		}
		return o.calculate
	}, x, y)
}

func (o *binary) apply() bool { return o.out.Set(o.general(o.x.Value, o.y.Value)) }

func (o *binary) remainder() bool {
	if o.are(row.IsInt) && o.y.Value.Int() != 0 {
		return o.out.Set(row.OfInt(o.x.Value.Int()%o.y.Value.Int()), nil)
	}
	return o.apply()
}

func (o *binary) are(kind row.Kind) bool { return o.x.Value.Kind() == kind && o.y.Value.Kind() == kind }

// smallDecimals returns both operands if they are small decimals.
func (o *binary) smallDecimals() (x, y decimal.Small, ok bool) {
	ok = o.are(row.IsDecimal) && o.x.parseSmall() && o.y.parseSmall()
	return o.x.small, o.y.small, ok
}

// parseSmall sets r.small to the decimal in r, and reports whether that is small. Only a constant
// keeps the parsed number for later calls, because any other value may change with each record.
func (r *Register) parseSmall() (ok bool) {
	if r.hasSmall {
		return true
	}
	r.small, ok = decimal.ParseSmall(r.Value.Text())
	r.hasSmall = ok && r.constant
	return ok
}

// compare is the instruction of a comparison. It handles two ints, two strings and two small
// decimals, and calls the general definition for other values.
func (o *binary) compare() bool {
	var order int
	switch {
	case o.are(row.IsInt):
		x, y := o.x.Value.Int(), o.y.Value.Int()
		order = oneIf(x > y) - oneIf(x < y)
	case o.are(row.IsString):
		order = bytes.Compare(o.x.Value.Text(), o.y.Value.Text())
	default:
		x, y, ok := o.smallDecimals()
		if ok {
			order, ok = x.Compare(y)
		}
		if !ok {
			return o.apply()
		}
	}
	o.out.Value = row.OfBool(o.holds[order+1])
	return true
}

// oneIf returns 1 for true and 0 for false. The Go compiler translates it without a branch. A
// branch on the values of records would often be mispredicted.
func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// calculate is the instruction of +, - and *. It handles two ints, and gives up if they overflow.
// It also handles two small decimals with a small result, and calls the general definition
// otherwise.
func (o *binary) calculate() bool {
	out := o.out
	if o.are(row.IsInt) {
		n, err := o.ints(o.x.Value.Int(), o.y.Value.Int())
		return out.Set(row.OfInt(n), err)
	}
	x, y, ok := o.smallDecimals()
	if ok {
		x, ok = o.decimals(x, y)
	}
	return out.SetSmall(x, ok) || o.apply()
}

// among compiles "value in set", where set is a range (least..most) or a list of string and int
// literals. It returns nil for any other set, which leaves the expression to the machine. It also
// does so for a list of more than maxElements: the instruction searches the list one by one, whereas
// the machine uses a hash set for a long list of strings.
//
// When compiling a General, set is always a range, because package expression gives every other use
// of "in" to the machine; see isSimple there.
func (c *compiler) among(value, set scalar.Node) *Register {
	ends, isRange := callOf(set, "..")
	if c.general != nil {
		return c.defineWithin([3]scalar.Node{value, ends[0], ends[1]})
	}

	x := c.operand(value)
	if isRange {
		least, most := c.operand(ends[0]), c.operand(ends[1])
		return c.Emit("within", func(out *Register) Instruction {
			return func() bool { return out.Set(c.Within(x.Value, least.Value, most.Value)) }
		}, x, least, most)
	}
	const maxElements = 32
	nodes, ok := callOf(set, "list")
	if !ok || len(nodes) > maxElements {
		return nil
	}
	elements, equal := make([]row.Value, len(nodes)), c.General("==", 2)
	for i, n := range nodes {
		elements[i], ok = literal(n)
		if !ok || elements[i].Kind() != row.IsInt && elements[i].Kind() != row.IsString {
			return nil
		}
	}
	matches := func(element row.Value) bool {
		same, _ := equal(x.Value, element) // == cannot fail
		return same.Bool()
	}
	return c.Emit("", func(out *Register) Instruction {
		return func() bool { return out.Set(row.OfBool(slices.ContainsFunc(elements, matches)), nil) }
	}, x)
}
