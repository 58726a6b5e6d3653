// Package function holds the functions that Weir adds to the expression language. [All] is the table
// that defines them, from which docs/reference/functions.md is generated. The functions are deterministic.
// Their results become keys and stored state, so a result must never change.
//
// The body of a function gets its arguments as args, in the order of its params in table.go. A
// parameter may prepare its argument, for example by compiling a pattern. The body then finds the
// result in Arg.prepared. A constant is prepared only once, when the expression is compiled.
package function

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/row"
)

// MaxResult limits the size of a result in bytes.
const MaxResult = 16 << 20

var errTooLarge = fmt.Errorf("the result is larger than %d MiB", MaxResult>>20)

// Result is the type of a function's result. The result may also be null.
type Result string

// The types of results.
const (
	Bool    Result = "bool"
	Int     Result = "int"
	String  Result = "string"
	Strings Result = "list of strings"
	Object  Result = "object"
)

// Function defines one function.
type Function struct {
	Name   string
	Result Result
	// Doc describes the result. Example is an expression, and Gives is its result as JSON.
	Doc, Example, Gives string

	params []param
	// apply gets arguments of the kinds that their parameters accept.
	apply func(args []Arg) (row.Value, error)
	// takesNull is true if apply gets null arguments. Otherwise a null argument gives null.
	takesNull bool
	// check is an optional check of a call when it is compiled. Arguments that are not constant are
	// null.
	check func(args []Arg) error
	// specialize is optional; see Call.Specialize.
	specialize func(*Call) Special
}

// param is a parameter of a function.
type param struct {
	name string
	// kinds are the kinds of the values that it accepts, which want describes. Nil accepts all.
	kinds []row.Kind
	want  string
	// prepare converts an argument into Arg.prepared. It runs once for a constant, and otherwise
	// for each record.
	prepare func(v row.Value) (any, error)
	// An optional parameter may be left out. A repeated one is the last, and takes further arguments.
	optional, repeated bool
	// secret is true for a parameter that takes a call of secretEnv or secretFile.
	secret bool
}

func anything(name string) param { return param{name: name} }

func text(name string) param {
	return param{name: name, kinds: []row.Kind{row.IsString}, want: "a string"}
}

// maxCompiled limits the bytes of an argument that is compiled, such as a pattern.
const maxCompiled = 4096

// compiled returns a parameter for a string that compile checks and converts.
func compiled[T any](name string, compile func(string) (T, error)) param {
	p := text(name)
	p.prepare = func(v row.Value) (any, error) {
		if len(v.Text()) > maxCompiled {
			return nil, fmt.Errorf("it has %d bytes, expected at most %d", len(v.Text()), maxCompiled)
		}
		return compile(string(v.Text()))
	}
	return p
}

var numbers = []row.Kind{row.IsInt, row.IsFloat, row.IsLargeInt, row.IsDecimal}

// integer returns a parameter for a whole number from least to most, which it prepares as an int64.
func integer(name string, least, most int64) param {
	return param{name: name, kinds: numbers, want: "an int", prepare: func(v row.Value) (any, error) {
		// As does not convert a computed float, such as the result of 4.0 / 2, directly to an int.
		n, err := v.As(row.Decimal)
		if err == nil {
			n, err = n.As(row.Int)
		}
		if err != nil || n.Int() < least || n.Int() > most {
			return nil, fmt.Errorf("expected an int from %d to %d", least, most)
		}
		return n.Int(), nil
	}}
}

func optional(p param) param { p.optional = true; return p }
func repeated(p param) param { p.repeated = true; return p }

// Find returns the function called name, or nil.
func Find(name string) *Function {
	for _, g := range All() {
		if i := slices.IndexFunc(g.Functions, func(f Function) bool { return f.Name == name }); i >= 0 {
			return &g.Functions[i]
		}
	}
	return nil
}

// Signature returns a call with the names of the parameters, such as formatTime(time, pattern, [zone]).
func (f *Function) Signature() string {
	names := make([]string, len(f.params))
	for i, p := range f.params {
		names[i] = p.name
		if p.repeated {
			names[i] += "..."
		}
		if p.optional {
			names[i] = "[" + names[i] + "]"
		}
	}
	return f.Name + "(" + strings.Join(names, ", ") + ")"
}

// param returns the parameter of argument i.
func (f *Function) param(i int) *param { return &f.params[min(i, len(f.params)-1)] }

// ArgumentError is an error in one argument of a call.
type ArgumentError struct {
	// Index counts from 0.
	Index int
	Cause error
}

// Error implements error.
func (e *ArgumentError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *ArgumentError) Unwrap() error { return e.Cause }

// inArgument marks err as an error in argument i. It returns nil for nil.
func inArgument(i int, err error) error {
	if err == nil {
		return nil
	}
	return &ArgumentError{i, err}
}

// explain puts the names of the function and of the argument in front of err.
func (f *Function) explain(err error) error {
	if at, ok := errors.AsType[*ArgumentError](err); ok {
		return fmt.Errorf("%s: argument %d (%s): %w", f.Name, at.Index+1, f.param(at.Index).name, err)
	}
	return fmt.Errorf("%s: %w", f.Name, err)
}
