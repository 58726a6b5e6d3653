package typed

import (
	"bytes"

	"github.com/weirstream/weir/topology/row"
)

// The instructions of this file serve both SQL and the expressions of pipeline files. They avoid
// branches that depend on the values of records, which a processor cannot predict. Each handles only
// common values, and calls the instruction in its parameter general for all others.

// intTest compares the register x with the constant y. holds has the results for an x that is less
// than, equal to and greater than y.
type intTest struct {
	x     *Register
	y     int64
	holds [3]bool
}

func (t *intTest) result() bool {
	x := t.x.Value.Int()
	return t.holds[oneIf(x > t.y)+oneIf(x >= t.y)]
}

// Compare returns the instruction of a comparison. holds has its results for less, equal and
// greater. It handles an int that is compared with a constant int, and a string that is tested for
// equality or inequality with a constant string. Those two tests have the same result for less and
// greater.
func Compare(out, x, y *Register, holds [3]bool, general Instruction) Instruction {
	switch {
	case y.constant && y.Value.Kind() == row.IsInt:
		t := &intTest{x, y.Value.Int(), holds}
		out.test = t
		return func() bool {
			out.Value = row.OfBool(t.result())
			return t.x.Value.Kind() == row.IsInt || general()
		}
	case y.constant && y.Value.Kind() == row.IsString && holds[0] == holds[2]:
		return func() bool {
			out.Value = row.OfBool(bytes.Equal(x.Value.Text(), y.Value.Text()) == holds[1])
			return x.Value.Kind() == row.IsString || general()
		}
	}
	return general
}

// Connect returns the instruction of AND or OR. decides is the value of the left operand that settles
// the result: false for AND, and true for OR. rest and right must be the results of the last Branch,
// which has compiled the right operand.
//
// If that operand only compares a register with a constant int, as in ok && n > 5, it is cheaper to
// compute it always than to branch. The instruction then counts the true operands: AND needs two,
// and OR needs one. For any other operand, Connect returns general.
func (b *Builder) Connect(
	out, left *Register, decides bool, rest Block, right *Register, general Instruction,
) Instruction {
	t, needed := right.test, 2-oneIf(decides)
	// The instruction does not run rest, so rest must be empty or have only the comparison itself.
	if onlyTests := len(rest) == 0 || len(rest) == 1 && b.all[len(b.all)-1] == right; t == nil || !onlyTests {
		return general
	}
	return func() bool {
		out.Value = row.OfBool(int(left.Value.Int())+oneIf(t.result()) >= needed)
		return left.Value.Kind() == row.IsBool && t.x.Value.Kind() == row.IsInt || general()
	}
}

// Choose returns the instruction that selects one of two registers that are already computed.
func Choose(out, condition, yes, no *Register, general Instruction) Instruction {
	choices := &[2]*Register{no, yes}
	return func() bool {
		out.Value = choices[condition.Value.Int()&1].Value
		return condition.Value.Kind() == row.IsBool || general()
	}
}
