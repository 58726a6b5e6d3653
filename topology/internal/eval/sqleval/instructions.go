package sqleval

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// A SQL expression is compiled in two ways. Its general evaluator handles every value and reports
// errors. The fast path is a list of instructions, which read and write slots called registers. An
// instruction may give up on an unusual value, and the record then takes the general path.
//
// This file compiles the fast path. A shortcut is a special instruction for a common function.
// docs/internals/fast-path.md has the design.

// Emitter compiles expressions to typed instructions. A call without an entry in shortcuts runs its
// general evaluator on registers, so a new function needs no code here.
type Emitter struct {
	Builder *fast.Builder
	// Record is any text that is unique to the record that Input reads. The Builder computes a
	// repeated expression only once. Record keeps it from reusing the result of an expression that
	// has the same SQL text but reads another record.
	Record string
	// Input returns the register with a field or another part of the record, or nil if there is
	// none.
	Input func(*expr.Expr) *fast.Register
}

// errBranch tells a general evaluator that the instructions for one of its arguments, such as a
// branch of a CASE, have given up; see valueOf. It never leaves the package.
var errBranch = errors.New("an instruction of a branch has failed")

// Emit returns the register of an expression that Compile accepts, or nil if an input has none. It
// also returns nil for a constant that fails, and for hmacSHA256. Most cases recognize a form that
// has cheaper instructions than a plain call; the function that each one calls describes the form.
func (m Emitter) Emit(e *expr.Expr) *fast.Register {
	switch {
	case e.Op == expr.Field || e.Op == expr.Part:
		return m.read(e)
	case isCall(e, keyedHash): // hmacSHA256: only the general path reads its secret key
		return nil
	case e.Constant():
		return m.constant(e)
	case isCall(e, "AND", "OR", "CASE", "CASE OF", "IF", "COALESCE"):
		return m.lazy(e)
	case isCall(e, "NOT") && m.countedIf(e.Args[0]) != nil:
		return m.Emit(m.countedIf(e.Args[0]))
	case isCall(e, "CARDINALITY") && isCall(e.Args[0], "SPLIT"):
		return m.countParts(e.Args[0])
	case renamedRow(e) != nil:
		return m.call(renamedRow(e))
	case isFieldOfInput(e):
		return m.convert(m.unconverted(e), e.Type)
	case isCall(e, "JSON_VALUE", "JSON_QUERY", "JSON_EXISTS"):
		return m.atPath(e)
	case isCall(e, "->>") && isName(e.Args[1]):
		return m.selected(e, step{name: []string{e.Args[1].Name}})
	}
	return m.call(e)
}

// call compiles a call that needs all its arguments. It uses the call's shortcut if there is one,
// and otherwise the general evaluator.
func (m Emitter) call(e *expr.Expr) *fast.Register {
	operands, args := make([]*fast.Register, len(e.Args)), make([]Eval, len(e.Args))
	for i, arg := range e.Args {
		operands[i] = m.Emit(arg)
		args[i] = valueOf(nil, operands[i])
	}
	// Input may return the constant false, whose negation needs no instruction. Package fuse does so
	// when an expression asks whether a record is a tombstone, and the record comes from a map.
	if isCall(e, "NOT") && operands[0] == m.Builder.Constant(row.OfBool(false)) {
		return m.Builder.Constant(row.OfBool(true))
	}

	return m.Builder.Pure("sql "+e.Text, func(out *fast.Register) fast.Instruction {
		general := generalCall(e, args, out)
		if shortcut := shortcutOf(e); shortcut != nil && general != nil {
			// Setting out.Type lets readers of the register skip Value.As. A float is left out, so
			// its readers still call As, which also drops any source text that the float has kept.
			if t := Storage(e.Type); t != row.Float {
				out.Type = t
			}
			return shortcut(site{m.Builder, e, out, operands, general})
		}
		return general
	}, operands...)
}

func isCall(e *expr.Expr, names ...string) bool {
	return e.Op == expr.Call && slices.Contains(names, e.Name)
}

// valueOf returns an evaluator that runs block, and then reads x.
func valueOf(block fast.Block, x *fast.Register) Eval {
	return func(*Frame) (row.Value, error) {
		if !block.Run() {
			return null, errBranch
		}
		return x.Value, nil
	}
}

// generalCall returns an instruction that runs the general evaluator of e on args, and stores the
// result in out. It returns nil if the call has an invalid literal argument.
func generalCall(e *expr.Expr, args []Eval, out *fast.Register) fast.Instruction {
	eval, err := builderOf(e)(e, args)
	if err != nil {
		return nil
	}
	frame := new(Frame)
	return func() bool { return out.Set(eval(frame)) }
}

// constant evaluates a constant expression. It returns nil if that fails, so that the general path
// reports the error.
func (m Emitter) constant(e *expr.Expr) *fast.Register {
	if eval, invalid := Compile(e, nil); invalid == nil {
		if v, err := eval(&Frame{}); err == nil {
			return m.Builder.Constant(v)
		}
	}
	return nil
}

// KeepsValues reports whether a value from a column of type Storage(t) can be used as the SQL type
// t without a conversion. A DECIMAL cannot, for example, because it may have another scale than t.
func KeepsValues(t types.Type) bool {
	return t.IsInteger() || t.Kind == types.String || t.Kind == types.Boolean
}
