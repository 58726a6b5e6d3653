package sqleval

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// An expression reads each field of a record as the SQL type of its column. This file has the
// instructions of the fast path for that. They check the usual values without copying them, and
// call the general conversion for the others.
//
// An instruction writes its result into a slot called a register. A nil register stands for a value
// that the fast path cannot compute. A function here that gets a nil register returns nil too.

// read compiles an input of the expression: a field, or the record's key, whole value or metadata.
// Most inputs only need a conversion to their type. The key and a non-field of type BYTES go
// through the general evaluator (the function read in compile.go), because it selects the parts of
// a key and takes a whole value as raw bytes. As an exception, an element of a key such as [7,"a"]
// is read in place if readPart can do so.
func (m Emitter) read(e *expr.Expr) *fast.Register {
	x := m.Input(e)
	if e.Op == expr.Field || e.Name != "KEY" && e.Type.Kind != types.Bytes {
		return m.convert(x, e.Type)
	}

	return m.Builder.Emit("sql "+e.Text, func(out *fast.Register) fast.Instruction {
		general, frame, path := read(e, valueOf(nil, x)), new(Frame), partPath(e)
		isTimestamp := e.Type.IsTimestamp()
		out.Type = Storage(e.Type)
		return func() bool {
			found := path != nil && readPart(out, x.Value.Text(), path...)
			return found && (!isTimestamp || isMillis(out.Value)) || out.Set(general(frame))
		}
	}, x)
}

// convert returns a register with the value of x as type t. A value that needs no conversion keeps
// its JSON text. x may be nil.
func (m Emitter) convert(x *fast.Register, t types.Type) *fast.Register {
	if x == nil || KeepsValues(t) && x.Type == Storage(t) {
		return x
	}

	return m.Builder.Pure("sql as "+t.String(), func(out *fast.Register) fast.Instruction {
		usual, other := row.Null, converterOf(out, x, t)
		out.Type = Storage(t)
		if KeepsValues(t) {
			usual = map[row.Type]row.Kind{row.Int: row.IsInt, row.String: row.IsString, row.Bool: row.IsBool}[out.Type]
		}
		return func() bool {
			if x.Value.Kind() == usual || x.Value.IsNull() {
				out.Value, out.JSON = x.Value, x.JSON
				return true
			}
			out.JSON = nil
			return other()
		}
	}, x)
}

// converterOf returns the instruction that reads x, which is not null, as t. The instruction for a
// nested type rewrites the value into the memory of out.
func converterOf(out, x *fast.Register, t types.Type) fast.Instruction {
	general := func() bool { return out.Set(convert(x.Value, t)) }
	switch {
	case t.IsNested():
		l, w, buf := layoutOf(t), new(rewriter), out.Buffer()
		return func() bool {
			w.text = (*buf)[:0]
			ok := out.Set(w.read(x.Value, l))
			*buf = w.text
			return ok
		}
	case t.Fine:
		return fineReader(out, x, t, general)
	case t.IsTime():
		return timeReader(out, x, t, general)
	case t.Kind == types.Double:
		return func() bool { return readDouble(out, x) || general() }
	case t.Kind == types.Decimal:
		return func() bool { return readDecimal(out, x, t) || general() }
	}
	return general
}

// readDouble copies x to out as a DOUBLE, together with its JSON text. It reports false unless x is
// a float that a DOUBLE can hold. It also does so for one that keeps the text it was read from, since
// the JSON of x is then that spelling, which may differ from how a DOUBLE is written.
func readDouble(out, x *fast.Register) bool {
	if x.Value.Kind() != row.IsFloat || x.Value.HasLiteral() {
		return false
	}
	out.JSON = x.JSON
	if isOrdinary(x.Value.Float()) {
		return out.Set(x.Value, nil)
	}
	return out.Set(double(x.Value.Float(), x.Value))
}

// readDecimal sets out to x as the DECIMAL type t. It parses the text of the value, or its JSON if
// the value has no text. If the number already has the scale of t and fits its precision, out
// shares that text. Otherwise the number is rounded to the scale. readDecimal reports false if
// decimal.ParseSmall rejects the text, or if the rounded number does not fit t.
func readDecimal(out, x *fast.Register, t types.Type) bool {
	text := x.Value.Text()
	if len(text) == 0 {
		text = x.JSON
	}

	number, ok := decimal.ParseSmall(text)
	if ok && !number.Fits(t.Precision, t.Scale) {
		return out.SetSmall(fitSmall(number, t))
	}
	out.Value = row.OfDecimal(text)
	out.NoteSmall(number, ok)
	return ok
}

// isName reports whether e is a string literal.
func isName(e *expr.Expr) bool { return e.Op == expr.Literal && e.Type.Kind == types.String }

// isFieldOfInput reports whether e selects a member of a ROW or a MAP in the record, at any depth.
func isFieldOfInput(e *expr.Expr) bool {
	return isCall(e, "ITEM") && e.Args[0].Type.IsNested() && e.Args[0].Type.Kind != types.Array && isName(e.Args[1]) &&
		(e.Args[0].Op == expr.Field || isFieldOfInput(e.Args[0]))
}

// unconverted returns the register of a field of the record, or of a member nested in that field,
// without converting it to its SQL type. This saves building the enclosing ROW or MAP.
func (m Emitter) unconverted(e *expr.Expr) *fast.Register {
	if e.Op != expr.Field {
		return m.field(m.unconverted(e.Args[0]), e.Args[1].Name)
	}

	x := m.Input(e)
	m.validate(x, e.Type)
	return x
}

// validate adds the instructions that fail unless x can be read as t. It checks all members of a
// ROW, even if the expression uses only one: the general path converts the whole ROW and fails on
// any bad member, and both paths must give the same result.
func (m Emitter) validate(x *fast.Register, t types.Type) {
	switch {
	case t.Kind == types.Struct:
		m.requireObject(x)
		for _, member := range t.Members() {
			if member.Type.Kind != types.String { // every value is a STRING
				m.validate(m.field(x, member.Name), member.Type)
			}
		}
	// Every object is a valid map from strings to strings.
	case t.Kind == types.Map && t.Element().Kind == types.String && !t.HasTypedKeys():
		m.requireObject(x)
	default:
		m.convert(x, t)
	}
}

// requireObject adds an instruction that fails unless x is null or an object. It also gives up on
// an object above maxSplit bytes, so that the general path checks the size limit.
func (m Emitter) requireObject(x *fast.Register) {
	m.Builder.Pure("sql object", func(*fast.Register) fast.Instruction {
		return func() bool {
			text := x.Value.Text()
			return x.Value.IsNull() || x.Value.Kind() == row.IsJSON && text[0] == '{' && len(text) <= maxSplit
		}
	}, x)
}

// field returns a member of x, which holds null or an object. x may be nil.
func (m Emitter) field(x *fast.Register, name string) *fast.Register {
	return m.Builder.Pure("sql field "+name, func(out *fast.Register) fast.Instruction {
		object, i := m.Builder.Member(x, name)
		return func() bool {
			return (object.Valid || x.Value.IsNull()) && out.Decode(x.Value.Text(), object.Span(i), row.Any)
		}
	}, x)
}
