package sqleval

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// AND, OR, CASE and COALESCE must not compute an argument that they do not need, because it might
// fail. On the fast path, each such argument therefore has a block of instructions of its own,
// which runs only on demand. An instruction computes a value into a register, and returns false if
// the record must take the general path instead; see instructions.go.

// branches are the arguments of a call. An element of values is valid once its block has run.
type branches struct {
	blocks []fast.Block
	values []*fast.Register
}

// lazy compiles a call that always needs its first argument, and the others only for some records.
// The instructions of the first argument go into the enclosing block, so its element of
// branches.blocks is nil. lazy returns nil if an argument cannot be compiled for the fast path.
func (m Emitter) lazy(e *expr.Expr) *fast.Register {
	head := e.Args[0]
	if isCall(e, "CASE", "IF") && isCall(head, "IS TRUE") { // a null condition is not true anyway
		head = head.Args[0]
	}
	first := m.Emit(head)
	return m.Builder.Emit("sql "+m.Record+e.Type.String()+e.Text, func(out *fast.Register) fast.Instruction {
		b, args := branches{[]fast.Block{nil}, []*fast.Register{first}}, []Eval{valueOf(nil, first)}
		for _, arg := range e.Args[1:] {
			block, x := m.Builder.Branch(func() *fast.Register { return m.Emit(arg) })
			b.blocks, b.values, args = append(b.blocks, block), append(b.values, x), append(args, valueOf(block, x))
		}
		// Declare the type of the result only if a value of that storage type needs no conversion.
		if KeepsValues(e.Type) {
			out.Type = Storage(e.Type)
		}
		switch isOr := e.Name == "OR"; {
		case slices.Contains(b.values, nil):
			return nil
		case isCall(e, "AND", "OR"):
			return m.Builder.Connect(out, first, isOr, b.blocks[1], b.values[1], b.connective(out, isOr))
		// For COALESCE and a CASE with an operand, the general evaluator runs each block on demand.
		case !isCall(e, "CASE", "IF"):
			return generalCall(e, args, out)
		// There is one condition, and both results are ready in registers, as constants are. The call
		// then only has to select one of them.
		case len(args) == 3 && len(b.blocks[1])+len(b.blocks[2]) == 0:
			return fast.Choose(out, first, b.values[1], b.values[2], b.choose(out))
		}
		return b.choose(out)
	}, first)
}

// connective returns the instruction for AND or OR, with SQL's rules for null. deciding is the
// value of the left side that makes the right one needless: false for AND, and true for OR.
func (b branches) connective(out *fast.Register, deciding bool) fast.Instruction {
	left, rest, right := b.values[0], b.blocks[1], b.values[1]
	return func() bool {
		out.Value = left.Value
		if left.Value.Kind() == row.IsBool && left.Value.Bool() == deciding {
			return true
		}
		ok := rest.Run()
		if !left.Value.IsNull() || right.Value == row.OfBool(deciding) {
			out.Value = right.Value
		}
		return ok
	}
}

// choose returns the instruction for a CASE without an operand. The branches are pairs of a
// condition and its result, followed by the result of ELSE.
func (b branches) choose(out *fast.Register) fast.Instruction {
	return func() bool {
		i := 0
		for ; i < len(b.values)-1; i += 2 {
			if !b.blocks[i].Run() {
				return false
			}
			if isTrue(b.values[i].Value) {
				i++
				break
			}
		}
		return b.blocks[i].Run() && out.Set(b.values[i].Value, nil)
	}
}

// countedIf recognizes the expression CASE WHEN c IS TRUE THEN 1 ELSE NULL END IS NULL, with any
// constant that is not null in place of 1. It returns c IS TRUE, and nil for another expression.
//
// COUNT(*) FILTER (WHERE c) counts the rows for which that CASE is not null, so its plan has NOT
// around this expression. The whole NOT equals c IS TRUE, which Emit compiles in its place.
func (m Emitter) countedIf(e *expr.Expr) *expr.Expr {
	if !isCall(e, "IS NULL") || !isCall(e.Args[0], "CASE") {
		return nil
	}
	args := e.Args[0].Args
	if len(args) != 3 || !isCall(args[0], "IS TRUE") || !args[1].Constant() || !args[2].Constant() {
		return nil
	}
	if yes, no := m.constant(args[1]), m.constant(args[2]); yes == nil || no == nil || yes.Value.IsNull() ||
		!no.Value.IsNull() {
		return nil
	}
	return args[0]
}
