package typed

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// The operators and, or, ?? and the conditional compute an operand only if they need it, because it
// might fail. This file gives each such operand a block of instructions of its own, which runs on
// demand.

// branch compiles an operand that runs only for some records.
func (c *compiler) branch(n scalar.Node) (Block, *Register) {
	return c.Branch(func() *Register { return c.operand(n) })
}

// nameOf returns the name by which equal calls find each other and share a register. It returns ""
// if the call must not be shared. That is always so when compiling the general path (c.general).
// It is also so where equal texts can have different values: inside a let, whose variables may
// differ, and in an expression that calls Weir's functions, whose secret arguments the text omits.
func (c *compiler) nameOf(n scalar.Call) string {
	if c.general != nil || len(c.variables) > 0 || len(c.Library) > 0 {
		return ""
	}
	return fmt.Sprintf("%d %t %s", slices.Index(c.inputs, c.in), c.Machine, scalar.Expr{Root: n}.Canonical())
}

// logic compiles "and" or "or". decides is the value of the left operand that makes the right one
// unnecessary.
func (c *compiler) logic(n scalar.Call) *Register {
	left, decides := c.condition(n.Args[0]), n.Fn == "or"
	return c.Emit(c.nameOf(n), func(out *Register) Instruction {
		rest, right := c.Branch(func() *Register { return c.condition(n.Args[1]) })
		if right == nil {
			return nil
		}
		// Connect has a cheaper instruction for some right operands, and otherwise uses this one.
		return c.Connect(out, left, decides, rest, right, func() bool {
			x := left
			if x.Value.Kind() == row.IsBool && x.Value.Bool() != decides {
				x = right
				if !rest.Run() {
					return false
				}
			}
			out.Value = row.OfBool(x.Value.Bool())
			return x.Value.Kind() == row.IsBool
		})
	}, left)
}

func (c *compiler) not(x *Register) *Register {
	return c.Emit("not", func(out *Register) Instruction {
		return func() bool {
			out.Value = row.OfBool(!x.Value.Bool())
			return x.Value.Kind() == row.IsBool
		}
	}, x)
}

// conditional compiles "condition ? a : b", whose arguments are in that order. If neither branch
// has instructions, both values are ready, and the result only selects one.
func (c *compiler) conditional(n scalar.Call) *Register {
	condition := c.condition(n.Args[0])
	return c.Emit(c.nameOf(n), func(out *Register) Instruction {
		ifTrue, yes := c.branch(n.Args[1])
		ifFalse, no := c.branch(n.Args[2])
		if yes == nil || no == nil {
			return nil
		}
		if yes.Type == no.Type {
			out.Type = yes.Type
		}
		general := func() bool {
			block, x := ifFalse, no
			if condition.Value.Bool() {
				block, x = ifTrue, yes
			}
			return condition.Value.Kind() == row.IsBool && block.Run() && out.take(x)
		}
		if len(ifTrue)+len(ifFalse) == 0 {
			return Choose(out, condition, yes, no, general)
		}
		return general
	}, condition)
}

// otherwise compiles "left ?? right".
func (c *compiler) otherwise(n scalar.Call) *Register {
	left := c.operand(n.Args[0])
	return c.Emit(c.nameOf(n), func(out *Register) Instruction {
		rest, right := c.branch(n.Args[1])
		if right == nil {
			return nil
		}
		return func() bool {
			if left.Value.IsNull() {
				return rest.Run() && out.take(right)
			}
			return out.take(left)
		}
	}, left)
}

// take gives r the value of x, and returns true.
func (r *Register) take(x *Register) bool {
	r.Value, r.JSON = x.Value, x.JSON
	return true
}
