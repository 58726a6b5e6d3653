// Package function defines the operators, functions and aggregates of SQL: their names, types and
// documentation. Package topology/internal/eval/sqleval computes them.
//
// Most files declare a [Group] of functions, which is a section of the manual, and their type
// rules. A type rule gets the arguments of a call in their SQL order, after they have been matched
// with Function.Params. It returns the type of the result. Where it changes the Type of an
// argument, the caller converts that argument to the new type. A generated function is one that the
// compiler writes into a pipeline file, and that a user sees only in EXPLAIN.
package function

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/facts/types"
)

// Function is an operator, a function or an aggregate.
type Function struct {
	Name string
	// Params lists the parameters, separated by commas. Each is a key of the map classes. Brackets
	// mark an optional one, as in [int], and dots one that repeats, as in "any...".
	Params string
	// Example is a constant expression, and Gives is its result as a string.
	Doc, Example, Gives string
	// Aggregate is set for an SQL aggregate. It names the function of the verb aggregate that
	// computes it, such as "first" for FIRST_VALUE.
	Aggregate string
	// ReadsTimes is set if the function reads a string argument as a time, as in ts = '2026-01-31'.
	// It names the conversion that the compiler then adds by itself; package implied lists those.
	ReadsTimes string

	// result is the type rule.
	result rule
	// isGenerated marks a function that the compiler writes, and that Weir does not suggest to users.
	isGenerated bool
}

// Arg is what the checker knows of an argument.
type Arg struct {
	Type types.Type
	// Text is the value of a literal.
	Text    string
	Literal bool
}

// rule returns the type of a call. It changes the Type of each argument that must be converted.
type rule func(args []Arg) (types.Type, error)

// errTypes is what a type rule returns if it has no specific message. Resolve replaces it with one
// that lists the types of the arguments.
var errTypes = errors.New("the types do not fit")

// class is the set of types that a parameter takes.
type class struct {
	accepts func(types.Type) bool
	// null is the kind that the literal NULL gets.
	null types.Kind
}

func is(k types.Kind) func(types.Type) bool { return func(t types.Type) bool { return t.Kind == k } }

// classes has the parameter types that Function.Params can name. An argument for 'literal' or unit
// must also be a string literal.
var classes = map[string]class{
	"any":        {types.Type.IsScalar, types.Null},
	"value":      {types.Type.IsStorable, types.Null},
	"collection": {func(t types.Type) bool { return t.Kind == types.Array || t.Kind == types.Map }, types.Null},
	"operand":    {types.Type.IsScalar, types.Null},

	"number or interval":   {func(t types.Type) bool { return t.IsNumber() || t.IsInterval() }, types.Int},
	"time or interval":     {func(t types.Type) bool { return t.IsTime() || t.IsInterval() }, types.Timestamp},
	"temporal or interval": {func(t types.Type) bool { return t.IsTemporal() || t.IsInterval() }, types.Timestamp},

	"array":     {is(types.Array), types.Null},
	"map":       {is(types.Map), types.Null},
	"variant":   {is(types.Variant), types.Variant},
	"json":      {func(t types.Type) bool { return t.Kind == types.String || t.Kind == types.Variant }, types.String},
	"boolean":   {is(types.Boolean), types.Boolean},
	"int":       {types.Type.IsInteger, types.Int},
	"number":    {types.Type.IsNumber, types.Int},
	"string":    {is(types.String), types.String},
	"'literal'": {is(types.String), types.String},
	"unit":      {is(types.String), types.String},
	"time":      {types.Type.IsTime, types.Timestamp},
	"temporal":  {types.Type.IsTemporal, types.Timestamp},
	"bytes":     {is(types.Bytes), types.Bytes},
	"data":      {func(t types.Type) bool { return t.Kind == types.String || t.Kind == types.Bytes }, types.String},
}

// index has each function by its name in upper case, and by its aliases.
var index = sync.OnceValue(func() map[string]*Function {
	byName := map[string]*Function{}
	for _, g := range All() {
		for i, f := range g.Functions {
			byName[strings.ToUpper(f.Name)] = &g.Functions[i]
		}
	}
	for alias, name := range aliases {
		byName[alias] = byName[name]
	}
	return byName
})

// Find returns the function with a name in upper case, or nil.
func Find(name string) *Function { return index()[name] }

// Names lists the names that Find knows.
func Names() []string { return slices.Sorted(maps.Keys(index())) }

// Signature returns the name with the parameters.
func (f *Function) Signature() string { return f.Name + "(" + f.Params + ")" }

// Resolve returns the type of a call. It changes the Type of each argument that must be converted.
func (f *Function) Resolve(args []Arg) (result types.Type, err error) {
	// An error message lists the types of at most eight arguments.
	var given []string
	for _, a := range args[:min(len(args), 8)] {
		given = append(given, a.Type.String())
	}
	if !f.fits(args) {
		isVariant := func(a Arg) bool { return a.Type.Kind == types.Variant }
		if slices.ContainsFunc(args, isVariant) && !strings.Contains(f.Params, "variant") {
			return result, fmt.Errorf("%s cannot take a VARIANT here, and gets (%s); convert it with CAST, "+
				"or with JSON_STRING to get its text", f.Name, strings.Join(given, ", "))
		}
		if strings.HasPrefix(f.Params, "any") && slices.ContainsFunc(args, func(a Arg) bool { return a.Type.IsNested() }) {
			return result, fmt.Errorf("%s cannot take an ARRAY, a MAP or a ROW, and gets (%s); use their parts, "+
				"such as a[1] or r.name",
				f.Name, strings.Join(given, ", "))
		}
		return result, fmt.Errorf("%s cannot take (%s), expected (%s)", f.Name, strings.Join(given, ", "), f.Params)
	}
	result, err = f.result(args)
	if errors.Is(err, errTypes) {
		return result, fmt.Errorf("%s cannot take (%s); convert a value with CAST", f.Name, strings.Join(given, ", "))
	}
	return result, err
}

// fits reports whether args match Params, and gives each NULL the type of its parameter.
func (f *Function) fits(args []Arg) bool {
	if f.Params == "" {
		return len(args) == 0
	}
	params := strings.Split(f.Params, ", ")
	tooMany := len(args) > len(params) && !strings.Contains(f.Params, "...")
	// Arguments may be missing only if the first parameter without one is optional.
	if tooMany || len(args) < len(params) && params[len(args)][0] != '[' {
		return false
	}
	for i := range args {
		// Arguments beyond the list belong to the last parameter, which repeats.
		a, name := &args[i], strings.Trim(params[min(i, len(params)-1)], "[].")
		switch c := classes[name]; {
		case (name == "'literal'" || name == "unit") && !(a.Literal && c.accepts(a.Type)):
			return false
		case a.Type.Kind == types.Null:
			a.Type = types.Of(c.null)
		case !c.accepts(a.Type):
			return false
		}
	}
	return true
}
