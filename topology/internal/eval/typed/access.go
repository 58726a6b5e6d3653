package typed

import (
	"bytes"
	"errors"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// This file compiles the access to the parts of a JSON value, such as order.customer or items[0].
// The instructions read the text in place, and build no map and no list. An instruction gives up by
// returning false, and the general path then evaluates the expression.

// errUnusual ends a walk over JSON text. It never leaves the package.
var errUnusual = errors.New("no instruction handles this value")

// Decode sets r to the value at a span of a valid document, as a value of type t. It reports false
// if the value cannot be converted to t. A string without escape sequences and a number of only
// digits are decoded here, which is faster than decodeText.
func (r *Register) Decode(document []byte, at lazyjson.Span, t row.Type) (ok bool) {
	raw := document[at.Start:at.End:len(document)]
	switch {
	case at.Form == lazyjson.PlainString && (t == row.String || t == row.Any):
		r.Value, r.JSON = row.OfText(raw[1:len(raw)-1]), raw
		return true
	case at.Form == lazyjson.Digits:
		if r.Value, ok = row.View(raw, t); ok {
			r.JSON = raw
			return true
		}
	}
	return r.decodeText(raw, t)
}

// decodeText sets r to valid JSON of any form, as a value of type t, and reports whether it could.
// An empty text gives null. A string without escape sequences stays a view into raw, and any other
// is unquoted into r.buf. A decimal is taken from its digits, so that none is lost.
func (r *Register) decodeText(raw []byte, t row.Type) bool {
	var err error
	r.JSON = nil
	switch isString := len(raw) > 0 && raw[0] == '"'; {
	case isString && (t == row.String || t == row.Any) && bytes.IndexByte(raw, '\\') < 0:
		r.Value, r.JSON = row.OfText(raw[1:len(raw)-1]), raw
		return true
	case isString:
		r.buf, err = lazyjson.Unquote(r.buf[:0], raw)
		r.Value = row.OfText(r.buf)
	case t == row.Decimal && decimal.IsPlain(raw):
		r.Value = row.OfDecimal(raw)
	default:
		r.Value, err = row.FromJSON(raw)
	}
	// Keep the text of a float. A later conversion to a decimal needs its exact digits.
	if t == row.Any && r.Value.Kind() == row.IsFloat {
		r.JSON = raw
	}
	return err == nil && (t == row.Any || r.Set(r.Value.As(t)))
}

// access compiles a member with a constant name, or an element with a constant index. n.Args has
// the object or the list, and then the name or the index. It returns nil for any other index.
func (c *compiler) access(n scalar.Call) *Register {
	switch v, ok := literal(n.Args[1]); {
	case ok && v.Kind() == row.IsString:
		return c.member(c.node(n.Args[0]), scalar.Step{Name: string(v.Text()), Optional: n.Fn == "member?"})
	case ok && v.Kind() == row.IsInt:
		// split(text, separator)[i] has its own instruction, which builds no list.
		if text, separator := c.split(n.Args[0]); text != nil {
			return c.part(text, separator, v.Int())
		}
		return c.element(c.node(n.Args[0]), v.Int())
	}
	return nil
}

// memberReader reads one member of objects.
type memberReader struct {
	finder *lazyjson.Finder
	found  [1]lazyjson.Span
}

func newMemberReader(name string) *memberReader {
	return &memberReader{finder: lazyjson.NewFinder([]string{name})}
}

// read sets out to the member, or to null if it is absent. It reports false unless text is an
// object.
func (m *memberReader) read(out *Register, text []byte) bool {
	return text[0] == '{' && m.finder.Locate(text, m.found[:]) == nil && out.Decode(text, m.found[0], row.Any)
}

// member compiles x.name or x?.name. The instruction gives up unless x is an object, except that ?.
// gives null for a null x. The two constants among its operands only keep different accesses from
// sharing a register.
func (c *compiler) member(x *Register, step scalar.Step) *Register {
	if c.general != nil { // compiling a General, which must handle every value
		return c.defineRead(func() (row.Value, error) { return memberOf(x.Value, step) })
	}
	return c.Emit("member", func(out *Register) Instruction {
		m := newMemberReader(step.Name)
		return func() bool {
			if x.Value.Kind() == row.IsJSON {
				return m.read(out, x.Value.Text())
			}
			out.Value, out.JSON = row.Value{}, nil
			return step.Optional && x.Value.IsNull()
		}
	}, x, c.Constant(row.OfString(step.Name)), c.Constant(row.OfBool(step.Optional)))
}

// each reports whether v is a list, and f has accepted the text of all its elements.
func each(v row.Value, f func(element []byte) error) bool {
	return v.Kind() == row.IsJSON && lazyjson.Elements(v.Text(), f) == nil
}

// count returns the number of elements in list. ok is false if it is no list.
func count(list row.Value) (n int64, ok bool) {
	ok = each(list, func([]byte) error { n++; return nil })
	return n, ok
}

// element compiles x[index] for a list. A negative index counts from the end. The instruction gives
// up if the list has no such element.
func (c *compiler) element(x *Register, index int64) *Register {
	return c.Emit("element", func(out *Register) Instruction {
		return func() bool {
			skip := index
			if skip < 0 {
				size, _ := count(x.Value)
				skip += size
			}
			var found []byte
			ok := each(x.Value, func(element []byte) error {
				skip--
				if skip == -1 {
					found = element
				}
				return nil
			})
			return ok && found != nil && out.Set(row.FromJSON(found))
		}
	}, x, c.Constant(row.OfInt(index)))
}

// mapped recognizes map(list, .name), compiles the list, and returns it with the name. It returns
// nil for any other node. In the tree, "predicate" wraps the second argument, "chain" wraps
// accesses with a ?. among them, and "#" is the current element.
func (c *compiler) mapped(n scalar.Node) (list *Register, name string) {
	args, ok := callOf(n, "expr.map")
	if !ok || len(args) != 2 {
		return nil, ""
	}
	body, _ := args[1].(scalar.Call)
	for body.Fn == "predicate" || body.Fn == "chain" {
		body, _ = body.Args[0].(scalar.Call)
	}
	if body.Fn != "member" && body.Fn != "member?" {
		return nil, ""
	}
	_, ofElement := callOf(body.Args[0], "#")
	if v, ok := literal(body.Args[1]); ok && ofElement && v.Kind() == row.IsString {
		return c.node(args[0]), string(v.Text())
	}
	return nil, ""
}

// mean compiles mean(map(list, .name)) for ints. It adds them as floats, as the virtual machine of
// the library expr does; see compile.go.
func (c *compiler) mean(n scalar.Node) *Register {
	list, name := c.mapped(n)
	return c.Emit("mean", func(out *Register) Instruction {
		m, term := newMemberReader(name), new(Register)
		return func() bool {
			var total, size float64
			ok := each(list.Value, func(element []byte) error {
				if !m.read(term, element) || term.Value.Kind() != row.IsInt {
					return errUnusual
				}
				total, size = total+term.Value.Float(), size+1
				return nil
			})
			out.Value = row.OfFloat(total / size)
			return ok && size > 0
		}
	}, list, c.Constant(row.OfString(name)))
}
