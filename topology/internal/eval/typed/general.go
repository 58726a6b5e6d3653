package typed

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// General evaluates an expression for any record, also one on which the fast path has given up.
//
// It is compiled from the same tree, but without optimizations. Its instructions share no register,
// read a column only when they reach it, and call the implementations of functions and operators
// that handle all values (Code.General). So if an instruction fails, its error is that of the expression.
type General struct {
	// read is the argument of NewGeneral. err is the error of the instruction that ran last.
	read   func(scalar.Column) Getter
	block  Block
	result *Register
	err    error
}

// Getter computes one value for the current record.
type Getter = func() (row.Value, error)

// NewGeneral compiles code, in which Machine and Foreign must not be set. read returns the Getter
// for the first name of a path, such as order in order.id. The General finds the members itself.
func NewGeneral(code *Code, read func(scalar.Column) Getter) *General {
	g := &General{read: read}
	c := compiler{Builder: new(Builder), Code: code, general: g}
	g.result = c.node(code.Root)
	g.block = c.Take()
	return g
}

// Eval returns the result for the current record. A later call does not overwrite its text.
func (g *General) Eval() (row.Value, error) {
	if !g.block.Run() {
		return row.Value{}, g.err
	}
	return g.result.Value, nil
}

// define adds an instruction of a General.
func (c *compiler) define(get Getter) *Register {
	g := c.general
	return c.Emit("", func(out *Register) Instruction {
		return func() bool {
			out.Value, g.err = get()
			return g.err == nil
		}
	})
}

// defineRead adds an instruction that reads a part of the record. With Code.RoundsFloats, a second
// one drops the source text of a float, and so the digits that a float cannot hold.
func (c *compiler) defineRead(get Getter) *Register {
	x := c.define(get)
	if !c.RoundsFloats {
		return x
	}
	return c.define(func() (row.Value, error) { return x.Value.Rounded() })
}

// defineWithin compiles the range test "x in least..most". It evaluates all three operands even if
// one fails, and reports all their errors.
func (c *compiler) defineWithin(operands [3]scalar.Node) *Register {
	var parts [3]*General
	for i, n := range operands {
		code := *c.Code
		code.Root = n
		parts[i] = NewGeneral(&code, c.general.read)
	}

	return c.define(func() (row.Value, error) {
		x, errX := parts[0].Eval()
		least, errLeast := parts[1].Eval()
		most, errMost := parts[2].Eval()
		if err := errors.Join(errX, errLeast, errMost); err != nil {
			return row.Value{}, err
		}
		return c.Within(x, least, most)
	})
}

// ErrCondition is the error of a condition that is neither true nor false.
var ErrCondition = errors.New("want bool")

// condition compiles an operand that must be a bool. A General gets an instruction that checks the
// kind. On the fast path, the instruction that uses the operand checks it.
func (c *compiler) condition(n scalar.Node) *Register {
	x := c.operand(n)
	if c.general == nil {
		return x
	}

	return c.define(func() (row.Value, error) {
		if kind := x.Value.Kind(); kind != row.IsBool {
			return row.Value{}, fmt.Errorf("a condition is of type %s, %w", kind, ErrCondition)
		}
		return x.Value, nil
	})
}

// memberOf returns the member of object that step names, as a General reads a.b or a?.b.
func memberOf(object row.Value, step scalar.Step) (row.Value, error) {
	if step.Optional && object.IsNull() {
		return object, nil
	}
	if object.Kind() != row.IsJSON || object.Text()[0] != '{' {
		return row.Value{}, fmt.Errorf("a value of type %s has no field %s", object.Kind(), step.Name)
	}

	var found [1][]byte
	if err := lazyjson.Fields(object.Text(), []string{step.Name}, found[:]); err != nil {
		return row.Value{}, err
	}
	return row.FromJSON(found[0])
}
