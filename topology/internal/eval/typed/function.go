package typed

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// This file compiles the calls of functions: Weir's own, and the few built-in ones of the library
// expr that have an instruction.

// library compiles a call of package function. If expr's virtual machine defines the expression
// (Code.Machine), only a function that gives a bool, an int or a string has an instruction. For
// any other, library returns nil, and the machine evaluates the expression.
//
// Some calls have a cheaper form (Specialize). The instruction tries that form first.
func (c *compiler) library(bound *function.Call, operands []*Register) *Register {
	if c.Machine && !slices.Contains([]function.Result{function.Bool, function.Int, function.String}, bound.Result) {
		return nil
	}

	args := make([]function.Arg, len(operands))
	apply := func() (row.Value, error) {
		for i, x := range operands {
			args[i] = function.Arg{Value: x.Value}
		}
		return bound.Apply(args)
	}
	if c.general != nil { // the general path is being compiled
		return c.define(apply)
	}

	name := "weir." + bound.Name
	// Calls with the same name and operands share a register. A secret argument appears here as a
	// constant null, so calls with different secrets would look equal. The name "" prevents sharing.
	if slices.Contains(operands, c.Constant(row.Value{})) {
		name = ""
	}
	return c.Emit(name, func(out *Register) Instruction {
		if bound.Result == function.String {
			out.Type = row.String
		}
		return Specialized(bound, out, operands, func() bool { return out.Set(apply()) })
	}, operands...)
}

// Specialized returns an instruction that stores the result of the cheaper form of a call in out. It
// runs general if the call has no such form, or if that form refuses the values.
func Specialized(bound *function.Call, out *Register, operands []*Register, general Instruction) Instruction {
	special := bound.Specialize()
	if special == nil {
		return general
	}

	values := make([]row.Value, len(operands))
	return func() (ok bool) {
		for i, x := range operands {
			values[i] = x.Value
		}
		out.Value, ok = special(values)
		return ok || general()
	}
}

// builtins are the functions of expr with one argument. Each stores its result in out, or reports
// false for a value that it does not handle, such as a list or an object.
var builtins = map[string]func(out *Register, v row.Value) bool{
	"expr.int":   toInt,
	"expr.lower": (*Register).SetLower,
	"expr.upper": (*Register).SetUpper,
	"expr.trim": func(out *Register, v row.Value) bool {
		out.Value = row.OfText(bytes.TrimSpace(v.Text()))
		return v.Kind() == row.IsString
	},
}

// builtin compiles a built-in function of expr with one argument, or returns nil if that has no
// instruction.
func (c *compiler) builtin(fn string, argument scalar.Node) *Register {
	switch {
	case fn == "expr.len":
		return c.length(argument)
	case fn == "expr.mean":
		return c.mean(argument)
	case builtins[fn] == nil:
		return nil
	}
	x, apply := c.node(argument), builtins[fn]
	return c.Emit(fn, func(out *Register) Instruction {
		return func() bool { return apply(out, x.Value) }
	}, x)
}

// toInt is expr's int(v). It truncates a float only if that is safely within the range of an int,
// and does not keep the text that it was read from (HasLiteral). Such a text may have more digits than
// the float, and the general path converts it exactly.
func toInt(out *Register, v row.Value) bool {
	switch {
	case v.Kind() == row.IsInt:
		return out.Set(v, nil)
	case v.Kind() == row.IsFloat && !v.HasLiteral() && math.Abs(v.Float()) < 1<<62:
		return out.Set(row.OfInt(int64(v.Float())), nil)
	case v.Kind() == row.IsString:
		n, err := strconv.Atoi(string(v.Text()))
		return out.Set(row.OfInt(int64(n)), err)
	}
	return false
}

// SetLower stores v in lower case, and reports whether v is a string.
func (r *Register) SetLower(v row.Value) bool { return changeCase(r, v, 'A', bytes.ToLower) }

// SetUpper stores v in upper case, and reports whether v is a string.
func (r *Register) SetUpper(v row.Value) bool { return changeCase(r, v, 'a', bytes.ToUpper) }

// changeCase flips the case of the 26 letters from first on. It calls general for a text beyond ASCII.
func changeCase(out *Register, v row.Value, first byte, general func([]byte) []byte) bool {
	text := append(out.buf[:0], v.Text()...)
	for i, c := range text {
		if c >= utf8.RuneSelf {
			text = general(v.Text())
			break
		}
		if c-first < 26 {
			text[i] ^= 'a' - 'A'
		}
	}
	out.buf, out.Value = text, row.OfText(text)
	return v.Kind() == row.IsString
}

// length compiles len(n) for a string or a list. For len(split(text, "separator")), it counts the
// separators and builds no list.
func (c *compiler) length(n scalar.Node) *Register {
	if x, separator := c.split(n); x != nil {
		return c.Emit("parts", func(out *Register) Instruction {
			return func() bool {
				out.Value = row.OfInt(int64(bytes.Count(x.Value.Text(), separator.Value.Text()) + 1))
				return x.Value.Kind() == row.IsString
			}
		}, x, separator)
	}
	x := c.node(n)
	return c.Emit("len", func(out *Register) Instruction {
		return func() bool {
			if x.Value.Kind() == row.IsString {
				return out.Set(row.OfInt(int64(utf8.RuneCount(x.Value.Text()))), nil)
			}
			size, ok := count(x.Value)
			out.Value = row.OfInt(size)
			return ok
		}
	}, x)
}

// split compiles the arguments of split(text, "separator"). It returns nil for any other node.
func (c *compiler) split(n scalar.Node) (text, separator *Register) {
	if args, ok := callOf(n, "expr.split"); ok && len(args) == 2 {
		if v, ok := literal(args[1]); ok && v.Kind() == row.IsString && len(v.Text()) > 0 {
			return c.node(args[0]), c.Constant(v)
		}
	}
	return nil, nil
}

// part compiles split(text, separator)[index]. It builds no list. A negative index counts from the
// end.
func (c *compiler) part(text, separator *Register, index int64) *Register {
	by, parts := separator.Value.Text(), c.Split(text, separator, c.Constant(row.OfInt(index)))
	return c.Emit("part", func(out *Register) Instruction {
		out.Type = row.String
		return parts.Select(out, index, func() bool {
			rest, skip := text.Value.Text(), index
			if skip < 0 {
				skip += int64(bytes.Count(rest, by) + 1)
			}
			part, ok := NthPart(rest, by, skip)
			out.Value = row.OfText(part)
			return ok && text.Value.Kind() == row.IsString
		})
	}, text, separator, c.Constant(row.OfInt(index)))
}

// NthPart returns part n of text, counted from 0. separator must not be empty. ok is false if there
// is no such part.
func NthPart(text, separator []byte, n int64) (part []byte, ok bool) {
	for ; ; n-- {
		var at int
		if len(separator) == 1 {
			at = bytes.IndexByte(text, separator[0])
		} else {
			at = bytes.Index(text, separator)
		}
		switch {
		case at < 0:
			return text, n == 0
		case n == 0:
			return text[:at], true
		}
		text = text[at+len(separator):]
	}
}
