// Package sqleval computes checked SQL expressions. Each value is null or has the row kind that
// Storage gives for its type, and a decimal has exactly the scale of its type. Results become keys
// and stored state, so a later release must compute the same result for the same input.
//
// Tables such as texts and times map the name of each function to its builder, which returns the
// evaluator of a call. Those evaluators are the general path: they handle every value, and report
// errors. Most of them call a body, whose parameter v has the values of the SQL arguments in their
// order. The fast path handles only usual values; see instructions.go.
//
// The tables also have internal functions, such as UNNEST_ROWS, which the SQL compiler puts into
// its plans.
//
// A timestamp is held as milliseconds since 1970, a DATE as days since 1970, and a TIME as
// milliseconds since midnight. A timestamp is called fine if it keeps digits below the millisecond.
// It is then held as text; see fine_times.go. An interval is a number of milliseconds or of months.
//
// An ARRAY, a MAP or a ROW is called nested. It is held as JSON in a normal form, in which equal
// values have equal texts; see nested.go. A layout is a type that is prepared for reading such
// JSON. A decimal is called small if it has at most 18 digits, so that it fits into a
// decimal.Small. A VARIANT has no normal form; see variant.go.
package sqleval

import (
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// Frame is the memory of an evaluation. It belongs to one goroutine.
type Frame struct {
	// Record is the current record, in a form that the caller chooses. The evaluators that the
	// caller's Inputs function returns read their values from it.
	Record any

	// stack holds the arguments of the calls in progress. shared does the same for the calls that
	// package function computes; see shared.go.
	stack  []row.Value
	shared []function.Arg
}

// Eval computes a value. An error is a record error. Text in the result is a view into the record or
// into memory of its own.
type Eval func(*Frame) (row.Value, error)

// Inputs returns the evaluator of an expr.Field, which is a column of the record, or of an
// expr.Part, which is its key, its whole value or its metadata. The evaluator's value may be of any
// kind. For KEY it is the text of the whole key.
type Inputs func(*expr.Expr) Eval

// body computes a function from arguments that are not null.
type body func(args []row.Value) (row.Value, error)

// builder returns the evaluator of a call. An error is a mistake in a literal argument.
type builder func(e *expr.Expr, args []Eval) (Eval, error)

var null row.Value

// Storage returns the type of a column that holds values of type t.
func Storage(t types.Type) row.Type {
	if t.Fine {
		return row.String
	}

	switch t.Kind {
	case types.Null, types.Row, types.Array, types.Map, types.Struct, types.Variant:
		return row.Any
	case types.Boolean:
		return row.Bool
	case types.Decimal:
		return row.Decimal
	case types.Double:
		return row.Float
	case types.String, types.Bytes:
		return row.String
	}
	return row.Int
}

// Compile returns the evaluator of e, which several goroutines may use.
func Compile(e *expr.Expr, inputs Inputs) (Eval, *syntax.Error) {
	return Compiler{Inputs: inputs}.Compile(e)
}

// Compiler holds the options of a compilation.
type Compiler struct {
	Inputs Inputs
	// OnSecret gets each secret before it is read, and may set its field Skip. It may be nil.
	OnSecret func(*function.Secret)
}

// Compile is the function Compile with options. It evaluates a constant expression once, at compile
// time.
func (c Compiler) Compile(e *expr.Expr) (Eval, *syntax.Error) {
	switch {
	case e.Op == expr.Field || e.Op == expr.Part:
		return read(e, c.Inputs(e)), nil
	case isCall(e, keyedHash):
		return c.keyedHash(e)
	// In a condition such as that of WHERE, "a AND b" cannot be true once a is null. b is then not
	// evaluated, so that a null in a protects b from an error, just as false does.
	case isCall(e, "IS TRUE") && isCall(e.Args[0], "AND") && !e.Constant():
		return c.Compile(bothTrue(e))
	// A secret (secretEnv or secretFile) is allowed only as the key of hmacSHA256. c.keyedHash reads
	// that argument without calling Compile, so any secret that gets here is misplaced.
	case isSecret(e):
		return nil, syntax.Errorf(e.Pos, "%v", function.ErrMisplacedSecret)
	}

	args := make([]Eval, len(e.Args))
	for i, arg := range e.Args {
		var err *syntax.Error
		if args[i], err = c.Compile(arg); err != nil {
			return nil, err
		}
	}
	eval, err := builderOf(e)(e, args)
	if err != nil {
		return nil, syntax.Errorf(e.Pos, "%v", err)
	}
	if !e.Constant() {
		return eval, nil
	}
	// A constant that fails is still a record error, because a CASE may never reach it.
	v, err := eval(&Frame{})
	return func(*Frame) (row.Value, error) { return v, err }, nil
}

// builderOf returns the builder for a literal, a cast or a call. A name that no table has is that
// of a function in package function, which pipeline files use too.
func builderOf(e *expr.Expr) builder {
	switch e.Op {
	case expr.Literal:
		return plain(func([]row.Value) (row.Value, error) { return literal(e) })
	case expr.Cast:
		return typed(cast)
	}
	if e.ComparesTextWithNumber() {
		return compareAsNumbers
	}
	// selectedValues calls Compile, which reads the tables below. Listing it in one of them would be
	// an initialization cycle in Go.
	if e.Name == "SELECTED_VALUES" {
		return selectedValues
	}

	families := []map[string]builder{
		logic, numbers, trigonometry, texts, textEdits, regexps, encodings, times,
		documents, jsonTexts, nested, arrayFunctions, mapFunctions, rows, groups, binaries, randomNumbers, variants,
	}
	for _, group := range families {
		if b := group[e.Operator()]; b != nil {
			return b
		}
	}
	return shared(e.Name)
}

// literal returns the value of a literal, whose text is e.Name.
func literal(e *expr.Expr) (row.Value, error) {
	switch {
	case e.Type.Kind == types.Null:
		return null, nil
	case Storage(e.Type) == row.Int:
		n, err := strconv.ParseInt(e.Name, 10, 64)
		return row.OfInt(n), err
	}
	return convert(row.OfString(e.Name), e.Type)
}

// call evaluates all arguments and then b. If strict is set, a null argument gives null.
func call(args []Eval, strict bool, b body) Eval {
	return func(f *Frame) (row.Value, error) {
		base, hasNull := len(f.stack), false
		for _, arg := range args {
			v, err := arg(f)
			if err != nil {
				f.stack = f.stack[:base]
				return null, err
			}
			f.stack, hasNull = append(f.stack, v), hasNull || v.IsNull()
		}
		values := f.stack[base:]
		f.stack = f.stack[:base]
		if strict && hasNull {
			return null, nil
		}
		return b(values)
	}
}

// plain builds a function that gives null for a null argument.
func plain(b body) builder { return typed(func(*expr.Expr) body { return b }) }

// typed builds a function whose body depends on the types or the literals of the call. The parameter
// makes that body once for each call in the query. As with plain, a null argument gives null.
func typed(of func(*expr.Expr) body) builder {
	return func(e *expr.Expr, args []Eval) (Eval, error) { return call(args, true, of(e)), nil }
}

// withNulls builds a function whose body also gets null arguments.
func withNulls(b body) builder {
	return func(_ *expr.Expr, args []Eval) (Eval, error) { return call(args, false, b), nil }
}

// then applies f to the result of arg, unless that is null.
func then(arg Eval, f func(row.Value) (row.Value, error)) Eval {
	return call([]Eval{arg}, true, func(v []row.Value) (row.Value, error) { return f(v[0]) })
}

// read returns an evaluator that converts the result of input to the type of e. A whole VALUE of
// type BYTES is taken as raw bytes. For KEY, each of e.Args selects one level deeper in the key's
// JSON.
func read(e *expr.Expr, input Eval) Eval {
	l := layoutOf(e.Type)
	if e.Op == expr.Part {
		if e.Name == "VALUE" && e.Type.Kind == types.Bytes {
			return then(input, func(v row.Value) (row.Value, error) { return ofBytes(v.Text()) })
		}
		if e.Name == "KEY" {
			for _, selector := range e.Args {
				input = then(input, keyPart(selector))
			}
			if e.Type.IsTemporal() {
				input = then(input, numberInKey)
			}
			if e.Type.Kind == types.Double {
				input = then(input, doubleInKey)
			}
		}
	}
	return func(f *Frame) (row.Value, error) {
		v, err := input(f)
		if err != nil || v.IsNull() {
			return null, err
		}
		if v, err = l.convert(v); err != nil {
			return null, readError(e, err)
		}
		return v, nil
	}
}

// readError names the input e in the error of its conversion.
func readError(e *expr.Expr, cause error) error {
	if e.Op == expr.Part {
		return fmt.Errorf("%s: %w", e.Text, cause)
	}
	return columnerror.WrapRead(e.Name, cause)
}
