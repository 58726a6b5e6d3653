package sqleval

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	"github.com/weirstream/weir/topology/internal/eval/intmath"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// A shortcut is an instruction of the fast path for one common function; see instructions.go. It
// computes the usual case directly on registers, such as the sum of two integers. For a null, an
// overflow or any other case, it calls the general evaluator of the same call. Many shortcuts store
// a result first and check the arguments afterwards, because that evaluator overwrites the result.
//
// A register holds one value, and has a reusable buffer for a computed text. An instruction returns
// true if it has computed its result. With false, the record leaves the fast path, and the whole
// expression is evaluated on the general path.

// site is one call that is being compiled. args are the registers of its arguments, and out is that
// of its result. general is the instruction that computes out for any arguments.
type site struct {
	builder *fast.Builder
	e       *expr.Expr
	out     *fast.Register
	args    []*fast.Register
	general fast.Instruction
}

// shortcut returns an instruction that handles the usual values, and calls general for the others.
type shortcut func(site) fast.Instruction

var shortcuts = map[string]shortcut{
	"=": compareAs(false, true, false), "<>": compareAs(true, false, true),
	"<": compareAs(true, false, false), "<=": compareAs(true, true, false),
	">": compareAs(false, false, true), ">=": compareAs(false, true, true),

	"+": calculateAs(intmath.Add, decimal.Small.Add), "-": calculateAs(intmath.Subtract, decimal.Small.Subtract),
	"*": calculateAs(intmath.Multiply, decimal.Small.Multiply), "%": site.remainder, "/": site.divide,

	"NOT": site.not, "IS TRUE": site.isTrue, "IS NULL": site.isNull, "BETWEEN": site.between, "IN": site.in,
	"TO_TIMESTAMP_LTZ": site.fromMillis, "DATE_FORMAT": site.formatTime, "JSON_TIME": site.jsonTime,
	"ROW": site.compose, "NAMED_ROW": site.compose, "KEY_OBJECT": site.keyObject, "SPLIT": site.split,
	"SPLIT_INDEX": site.splitIndex, "CONCAT": site.concat,
	"LOWER": textAs((*fast.Register).SetLower), "UPPER": textAs((*fast.Register).SetUpper),
	"FROM_UNIXTIME": site.formatSeconds,

	"LIKE": site.like, "SIMILAR TO": site.similar, "REGEXP": site.regexpMatches,
	"REGEXP_EXTRACT": site.regexpExtract, "REGEXP_SUBSTR": site.regexpExtract, "REGEXP_REPLACE": site.regexpReplace,
	"REGEXP_COUNT": searchAs(countMatches), "REGEXP_INSTR": searchAs(matchPosition),
	"REGEXP_EXTRACT_ALL": searchAs(extractAll), "regexExtract": site.sharedSearch, "regexReplace": site.sharedSearch,
}

// shortcutOf returns the shortcut for a call or a cast, or nil if it has none. The casts with one
// are those from any timestamp to a timestamp with milliseconds, from an integer or a decimal to
// DECIMAL, and from a string to an integer or a decimal.
func shortcutOf(e *expr.Expr) shortcut {
	if e.Op != expr.Cast {
		return shortcuts[e.Name]
	}

	switch from, to := e.Args[0].Type, e.Type; {
	case to.IsTimestamp() && to.KeptDigits() == 3 && from.Fine:
		return site.cutToMillis
	case to.IsTimestamp() && to.KeptDigits() == 3 && from.IsTimestamp():
		return site.keepMillis
	case to.Kind == types.Decimal && isExact(from):
		return site.toDecimal
	case isExact(to) && from.Kind == types.String:
		return site.parseNumber
	}
	return nil
}

func isTrue(v row.Value) bool { return v.Kind() == row.IsBool && v.Bool() }

func bothAre(kind row.Kind, x, y *fast.Register) bool {
	return x.Value.Kind() == kind && y.Value.Kind() == kind
}

func (s site) isTrue() fast.Instruction {
	x, out := s.args[0], s.out
	return func() bool { return out.Set(row.OfBool(isTrue(x.Value)), nil) }
}

func (s site) isNull() fast.Instruction {
	x, out := s.args[0], s.out
	return func() bool { return out.Set(row.OfBool(x.Value.IsNull()), nil) }
}

func (s site) not() fast.Instruction {
	x, out := s.args[0], s.out
	return func() bool {
		out.Value = row.OfBool(!x.Value.Bool())
		return !x.Value.IsNull() || s.general()
	}
}

// between handles BETWEEN for three ints.
func (s site) between() fast.Instruction {
	x, least, most := s.args[0], s.args[1], s.args[2]
	return func() bool {
		s.out.Value = row.OfBool(least.Value.Int() <= x.Value.Int() && x.Value.Int() <= most.Value.Int())
		return bothAre(row.IsInt, x, least) && most.Value.Kind() == row.IsInt || s.general()
	}
}

// in handles ints and strings, which are equal only if they are identical.
func (s site) in() fast.Instruction {
	x, elements := s.args[0], s.args[1:]
	if lookUp := s.inSet(); lookUp != nil {
		return lookUp
	}
	return func() bool {
		kind, found := x.Value.Kind(), false
		for _, element := range elements {
			if element.Value.Kind() != kind {
				return s.general()
			}
			found = found || element.Value == x.Value
		}
		s.out.Value = row.OfBool(found)
		return kind == row.IsInt || kind == row.IsString || s.general()
	}
}

// minSet is the length of a list from which a hash table is faster than a comparison with each element.
const minSet = 16

// inSet returns the instruction for IN with a long list of constants that are all ints or all strings,
// apart from nulls. It returns nil for any other list.
func (s site) inSet() fast.Instruction {
	x, elements := s.args[0], s.args[1:]
	isVariable := func(e *expr.Expr) bool { return !e.Constant() }
	if len(elements) < minSet || slices.ContainsFunc(s.e.Args[1:], isVariable) || s.e.ComparesTextWithNumber() {
		return nil
	}

	kind := row.IsInt
	if Storage(s.e.Args[0].Type) == row.String {
		kind = row.IsString
	}
	set, ifAbsent := make(map[row.Value]bool, len(elements)), row.OfBool(false)
	for _, element := range elements {
		if element.Value.IsNull() {
			ifAbsent = null
		} else if element.Value.Kind() != kind {
			return nil
		}
		set[element.Value] = true
	}
	return func() bool {
		switch {
		case x.Value.IsNull():
			return s.out.Set(null, nil)
		case x.Value.Kind() != kind:
			return s.general()
		case set[x.Value]:
			return s.out.Set(row.OfBool(true), nil)
		}
		return s.out.Set(ifAbsent, nil)
	}
}

// compareAs returns the shortcut for a comparison. holds has its three results, for a left operand
// that is less than, equal to and greater than the right one.
func compareAs(holds ...bool) shortcut {
	return func(s site) fast.Instruction {
		x, y := s.args[0], s.args[1]
		return fast.Compare(s.out, x, y, [3]bool(holds), func() bool {
			order, ok := orderOf(x, y)
			s.out.Value = row.OfBool(holds[order+1])
			return ok || s.general()
		})
	}
}

// orderOf returns -1, 0 or 1 as x is less than, equal to or greater than y. It handles two strings,
// two ints, a finite float x with a finite y, and small decimals or ints. ok is false for others.
func orderOf(x, y *fast.Register) (order int, ok bool) {
	switch {
	case bothAre(row.IsInt, x, y):
		return cmp.Compare(x.Value.Int(), y.Value.Int()), true
	case bothAre(row.IsString, x, y):
		return bytes.Compare(x.Value.Text(), y.Value.Text()), true
	case x.Value.Kind() == row.IsFloat && y.Value.IsNumber():
		return x.Value.Order(y.Value), !x.Value.IsNamedFloat() && !y.Value.IsNamedFloat()
	}
	a, okA := x.Small()
	b, okB := y.Small()
	order, ok = a.Compare(b)
	return order, ok && okA && okB
}

// calculateAs returns the shortcut for an arithmetic operator, given its functions for integers and
// for small decimals. A decimal result counts only if it already has the scale of the call's type
// and fits its precision. The general evaluator rounds or refuses any other.
func calculateAs(
	ints func(a, b int64) (int64, error), decimals func(a, b decimal.Small) (decimal.Small, bool),
) shortcut {
	return func(s site) fast.Instruction {
		t := s.e.Type
		if !isExact(t) {
			return s.general
		}
		x, y := s.args[0], s.args[len(s.args)-1]
		if len(s.args) == 1 { // unary -y or +y is computed as 0-y or 0+y
			x = &fast.Register{Value: zero}
		}
		if t.IsInteger() {
			return func() bool {
				n, err := ints(x.Value.Int(), y.Value.Int())
				return bothAre(row.IsInt, x, y) && s.out.Set(row.OfInt(n), err) || s.general()
			}
		}
		return func() bool {
			a, okA := x.Small()
			b, okB := y.Small()
			result, ok := decimals(a, b)
			return s.out.SetSmall(result, ok && okA && okB && result.Fits(t.Precision, t.Scale)) || s.general()
		}
	}
}

// isExact reports whether t is an integer type or a DECIMAL.
func isExact(t types.Type) bool { return t.IsInteger() || t.Kind == types.Decimal }

// toDecimal casts an int or a small decimal to a DECIMAL.
func (s site) toDecimal() fast.Instruction {
	return func() bool {
		number, ok := s.args[0].Small()
		if ok {
			number, ok = fitSmall(number, s.e.Type)
		}
		return s.out.SetSmall(number, ok) || s.general()
	}
}

// parseNumber casts the plain text of a small number.
func (s site) parseNumber() fast.Instruction {
	x, t := s.args[0], s.e.Type
	if t.Kind == types.Decimal {
		return func() bool { return s.out.SetSmall(parseDecimal(x.Value.Text(), t)) || s.general() }
	}

	// Shifting by the unused bits and back changes a number that is too large for the type.
	unused := 64 - t.Bits()
	return func() bool {
		n, ok := digits.Parse(x.Value.Text())
		s.out.Value = row.OfInt(n)
		return ok && n<<unused>>unused == n || s.general()
	}
}

// divide handles only a quotient that is a DECIMAL.
func (s site) divide() fast.Instruction {
	scale := s.e.Type.Scale
	if s.e.Type.Kind != types.Decimal {
		return s.general
	}
	return calculateAs(nil, func(a, b decimal.Small) (decimal.Small, bool) { return a.Divide(b, scale) })(s)
}

func (s site) remainder() fast.Instruction {
	x, y, isInteger := s.args[0], s.args[1], s.e.Type.IsInteger()
	return func() bool {
		if isInteger && bothAre(row.IsInt, x, y) && y.Value.Int() != 0 {
			return s.out.Set(row.OfInt(x.Value.Int()%y.Value.Int()), nil)
		}
		return s.general()
	}
}

// isMillis reports whether v is a valid timestamp.
func isMillis(v row.Value) bool {
	return v.Kind() == row.IsInt && v.Int() >= firstMillis && v.Int() < endMillis
}

// fromMillis handles TO_TIMESTAMP_LTZ(n, 3), where the precision 3 says that n counts milliseconds.
func (s site) fromMillis() fast.Instruction {
	if len(s.args) != 2 || s.e.Args[1].Text != "3" {
		return s.general
	}
	return s.keepMillis()
}

// keepMillis copies an argument that is already a valid timestamp in milliseconds.
func (s site) keepMillis() fast.Instruction {
	x := s.args[0]
	return func() bool {
		s.out.Value = x.Value
		return isMillis(x.Value) || s.general()
	}
}

// formatTime handles DATE_FORMAT for a timestamp in milliseconds, if the whole pattern translates
// to the directives of package function.
func (s site) formatTime() fast.Instruction {
	pattern, err := patternOf(s.e)
	if err != nil || !s.e.Args[0].Type.IsTimestamp() || s.e.Args[0].Type.Fine {
		return s.general
	}
	return s.specialize("formatTime", withZone(s.e, operand{}, pattern))
}

// formatSeconds returns a fast instruction that formats a number of seconds since 1970 as a time.
// It passes the milliseconds to the formatter in a register of its own. A time before 1970 or after
// the year 9999 takes the general path.
func (s site) formatSeconds() fast.Instruction {
	pattern, err := patternOf(s.e)
	if err != nil || !s.e.Args[0].Type.IsInteger() {
		return s.general
	}

	x, millis := s.args[0], new(fast.Register)
	s.args = []*fast.Register{millis}
	write := s.specialize("formatTime", withZone(s.e, operand{}, pattern))
	return func() bool {
		if x.Value.IsNull() || uint64(x.Value.Int()) >= endMillis/1000 {
			return s.general()
		}
		millis.Value = row.OfInt(1000 * x.Value.Int())
		return write()
	}
}

// specialize returns an instruction that applies the cheaper form of the named function of package
// function to s.args. It falls back on the general evaluator if that form is missing, or refuses the
// values.
func (s site) specialize(name string, operands []operand) fast.Instruction {
	bound, err := bind(name, operands)
	if err != nil {
		return s.general
	}
	return fast.Specialized(bound, s.out, s.args, s.general)
}

// compose handles ROW, which gives a JSON array, and NAMED_ROW, which gives a JSON object. The
// arguments of NAMED_ROW are names and values in turn. The text goes into the buffer of s.out.
func (s site) compose() fast.Instruction {
	brackets, separators, buf := "[]", ",,", s.out.Buffer()
	if s.e.Name == "NAMED_ROW" {
		brackets, separators = "{}", ":,"
	}
	write := func() bool {
		text := append((*buf)[:0], brackets[0])
		for i, x := range s.args {
			var err error
			text, err = x.AppendJSON(text)
			if err != nil || len(text) > maxNested {
				return false
			}
			text = append(text, separators[i%2])
		}
		text[len(text)-1], *buf = brackets[1], text
		return s.out.Set(row.FromJSON(text))
	}
	if s.e.Name == "ROW" {
		return fast.SimpleList(s.out, s.args, write)
	}
	return write
}

// renamedRow simplifies a CAST of a NAMED_ROW call that changes only the names of the fields. It
// returns a NAMED_ROW call with the new names, so that the cast needs no instruction. It returns nil
// for any other expression. Each field must keep its type, and be of one of the few kinds for which
// a cast to the same type is known to leave the value unchanged.
func renamedRow(e *expr.Expr) *expr.Expr {
	if e.Op != expr.Cast || e.Name != "CAST" || e.Type.Kind != types.Struct || !isCall(e.Args[0], "NAMED_ROW") {
		return nil
	}

	renamed := *e.Args[0]
	renamed.Type, renamed.Text, renamed.Args = e.Type, e.Text, nil
	for i, m := range e.Type.Members() {
		value := e.Args[0].Args[2*i+1]
		keeps := slices.Contains([]types.Kind{types.String, types.Boolean, types.BigInt, types.Decimal}, m.Type.Kind)
		if value.Type != m.Type || !keeps {
			return nil
		}
		renamed.Args = append(renamed.Args, expr.StringLiteral(m.Name), value)
	}
	return &renamed
}

// concat handles CONCAT for arguments that are not null, and a result of up to maxSplit bytes.
func (s site) concat() fast.Instruction {
	buf := s.out.Buffer()
	return func() bool {
		text := (*buf)[:0]
		for _, x := range s.args {
			if x.Value.IsNull() || len(text)+len(x.Value.Text()) > maxSplit {
				return s.general()
			}
			text = append(text, x.Value.Text()...)
		}
		*buf = text
		return s.out.Set(row.OfText(text), nil)
	}
}

// textAs returns the shortcut for a function of one string. set stores the result in a register,
// and reports whether it could.
func textAs(set func(*fast.Register, row.Value) bool) shortcut {
	return func(s site) fast.Instruction {
		return func() bool { return set(s.out, s.args[0].Value) || s.general() }
	}
}

// splitIndex handles SPLIT_INDEX(text, separator, index). Calls on the same text share one pass
// over it if the separator and the index are constants; see fast.Builder.Split. It leaves empty
// texts, empty separators and missing parts to the general evaluator.
func (s site) splitIndex() fast.Instruction {
	x, by, n := s.args[0], s.args[1], s.args[2]
	return s.builder.Split(x, by, n).Select(s.out, n.Value.Int(), func() bool {
		text, separator := x.Value.Text(), by.Value.Text()
		if len(text) == 0 || len(separator) == 0 || n.Value.IsNull() {
			return s.general()
		}
		part, ok := fast.NthPart(text, separator, n.Value.Int())
		s.out.Value = row.OfText(part)
		return ok || s.general()
	})
}

// maxSplit is a length in bytes up to which a text needs no check of the size limit maxNested. Even
// the array of its parts, with quotes and escape sequences, stays below that limit.
const maxSplit = maxNested / 16

// split handles SPLIT for a text that needs no escape sequence in JSON. It writes the array of the
// parts into the buffer of s.out.
func (s site) split() fast.Instruction {
	x, by, buf := s.args[0], s.args[1], s.out.Buffer()
	return func() bool {
		rest, separator := x.Value.Text(), by.Value.Text()
		if len(rest) == 0 || len(rest) > maxSplit || len(separator) == 0 || !lazyjson.IsPlain(rest) {
			return s.general()
		}
		text := append((*buf)[:0], '[')
		for more := true; more; {
			var part []byte
			part, rest, more = bytes.Cut(rest, separator)
			text = append(append(append(text, '"'), part...), '"', ',')
		}
		text[len(text)-1], *buf = ']', text
		return s.out.Set(row.FromJSON(text))
	}
}

// countParts compiles the CARDINALITY of a call of SPLIT. It builds no array. It counts the
// separators instead, and gives up on an empty or null separator, and on a text whose array might
// be too large.
func (m Emitter) countParts(split *expr.Expr) *fast.Register {
	x, by := m.Emit(split.Args[0]), m.Emit(split.Args[1])
	return m.Builder.Emit("sql parts", func(out *fast.Register) fast.Instruction {
		return func() bool {
			if x.Value.IsNull() {
				return out.Set(null, nil)
			}
			out.Value = row.OfInt(int64(bytes.Count(x.Value.Text(), by.Value.Text()) + 1))
			return len(by.Value.Text()) > 0 && len(x.Value.Text()) <= maxSplit
		}
	}, x, by)
}
