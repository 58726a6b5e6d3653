// Package expression compiles the expressions of a pipeline file. They are written in the language
// of expr-lang/expr and checked by it against what is known of the stream. Package typed runs
// the simple ones, which have only fields, constants, operators and Weir's own functions. The others
// run in expr's machine, unless the fast path of package typed has a result.
//
// The comments of this package use these terms:
//
//	expr          the library expr-lang/expr
//	the machine   the virtual machine of that library
//	patch         a visitor that rewrites the syntax tree before expr compiles it
//	fast path     instructions of package typed, which give up on an unusual value
//	general path  the evaluation that has a result or an error for every record
//	simple        of an expression: its general path is in package typed too; see simple.go
//	careful       the machine's slower program for records with decimals or huge ints; see large.go
//	scope         the names that the expressions of one operator can read; see Scope
//	frame         the memory in which one goroutine evaluates the programs of a scope; see Frame
//	shape         what is known of a stream's records: format, fields and key; see format.Shape
//	attribute     a name that every record has, such as key, value, headers or offset
//	member        a field of a JSON object
//	named key     a field by which the stream is keyed, and whose name reads the record's key
//	known object  a column that holds an object with known members, such as left; see objects.go
//	side          the left or the right record of a join
//	scan          the one pass over a JSON record that validates it and locates the members read
//	lower         to translate expr's syntax tree to a tree of package scalar; see lower.go
//	column        in such a tree, any name that the expression reads, with the members after it
//	guard         a condition that excuses an error of the expression; see guards.go
//	legacy rules  the results of key form 0, which stored keys may need; see Program.Legacy
//
// In expr's language, # is the current element in a predicate, as in any(prices, # > 10).
//
// A patch calls functions whose names begin with $, which an expression cannot call itself. An
// expression of the form sql("...") is SQL instead, and package sqleval runs it.
package expression

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	_ "time/tzdata" // for date and timezone, as the container image has no time zone database

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/types"
	"github.com/expr-lang/expr/vm"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// CompileError says what is wrong with an expression, and where.
type CompileError struct {
	// Line and Column count from 1 within the expression; the column is in characters.
	Line, Column int
	Message      string
}

// Error implements error.
func (f *CompileError) Error() string { return f.Message }

// Scope is what the expressions of one operator see: the record's attributes and the fields of its
// value. Members of JSON values that any expression of the scope names are found in one pass over
// the value.
type Scope struct {
	// Rates has a counter for each field in UnseenFields.
	Rates rates.Fields

	shape format.Shape
	// members names the top-level JSON members that a scan locates. Frame.spans has the same order.
	members []string
	// readsValue is true if an expression names the whole value.
	readsValue bool
	// watched notes which of the fields that the scope reads have occurred; see unseen.go.
	watched fieldWatch
	// sides are the scopes of the two records of a join, and nil otherwise.
	sides []*Scope
	// qualified holds the members of known objects by their names, such as left.total.
	qualified map[string]objectMember
	// skipsSecrets is true if Compile must not read secrets. secrets has all that it has met.
	skipsSecrets bool
	secrets      []*function.Secret
	// asTimes is the argument of CompareAsTimes, or nil.
	asTimes func(Comparison) bool
	// readers has the evaluator of each column that the fast path may read, by readerName. programs
	// is the last Program.number that was given out.
	readers  map[string]evaluator
	programs int
}

// NewScope returns a scope for records of the given shape.
func NewScope(shape format.Shape) *Scope {
	s := &Scope{shape: shape}
	s.declareObjects()
	return s
}

// Program is a compiled expression. It may be used by the frames of its scope, from several goroutines.
type Program struct {
	// source is the text of the expression, and tree is its lowered form. result is the type of its
	// value. static is that type in more detail, such as that a string is a timestamp.
	source string
	tree   scalar.Node
	result row.Type
	static *scalar.Type
	// composed says that the result is a list or a map.
	composed bool
	// simple is true if expr's virtual machine does not run the expression; see simple.go.
	simple bool
	// general has the result or the error for any record.
	general evaluator
	// code is the input from which package typed compiles the fast path, or nil. number is the index
	// under which a frame caches those instructions. It counts from 1 within the scope, and is 0 if
	// Eval does not try the fast path.
	code   *typed.Code
	number int
	// member is the index of the JSON member that the expression only copies, or -1; see EvalAny.
	member int
	// machine is the program for expr's machine.
	machine *vm.Program
	// careful is the slower program for records with numbers that expr cannot calculate with.
	careful *vm.Program
	// sites has the calls of expr's functions, for error messages; see diagnose.go.
	sites map[file.Location]site
	// names are the names that the machine needs, each with the function that loads it from a record.
	names []binding
	// literal is true if the expression reads nothing of the record.
	literal bool
	// inputs are the fields and attributes of the record that the expression reads.
	inputs []string
	// objects are the known objects in the result; see Objects.
	objects map[string]row.Schema
	// decimals is true if a part of the expression is a decimal.
	decimals bool
	// timesAsText is true if the program compares the texts of times that may have different forms.
	timesAsText bool
	// legacy is the program under the legacy rules, and isLegacy marks that one; see Legacy.
	// sameAsLegacy is true if both rules give the same results; see SameAsLegacy.
	legacy                 *Program
	isLegacy, sameAsLegacy bool
	sqlForm
}

// ReadsValue reports whether an expression of the scope reads the whole value or a JSON member, so
// that a JSON value must be scanned.
func (s *Scope) ReadsValue() bool { return s.readsValue || len(s.members) > 0 }

// UsesDecimals reports whether a part of the expression is a decimal.
func (p *Program) UsesDecimals() bool { return p.decimals }

// Type returns the static type of the result.
func (p *Program) Type() row.Type { return p.result }

// StaticType returns the type of the result in the detail that the type checker knows, or nil for a
// nil program.
func (p *Program) StaticType() *scalar.Type {
	if p == nil {
		return nil
	}
	return scalar.Stored(p.static, p.result)
}

// Composed reports whether the result is a list or a map for every record. A row.Value holds such a
// result as JSON.
func (p *Program) Composed() bool { return p.composed }

// Source is the text that was compiled, without its guards.
func (p *Program) Source() string { return p.source }

// Names returns the fields and attributes of the record that the expression reads.
func (p *Program) Names() (names []string) {
	for _, b := range p.names {
		names = append(names, b.reads)
	}
	return names
}

// Constant reports whether the expression names nothing of the record.
func (p *Program) Constant() bool { return p.literal }

// attributes are the names that every record has, with their types.
func (s *Scope) attributes() types.Map {
	if s.sides != nil {
		return joinAttributes()
	}
	value := types.Type(types.Any)
	if codec := s.shape.Format.Codec(); codec != nil {
		value = goType(codec.Type())
	}
	return types.Map{
		"key": types.String, "value": value, "headers": types.TypeOf(map[string]string{}), "timestamp": types.Int,
		"topic": types.String, "partition": types.Int, "offset": types.Int,
	}
}

// Attribute reports whether name is a record attribute, such as key or offset, which every record
// has.
func Attribute(name string) bool { return recordAttributes()[name] != nil }

// recordAttributes is read-only. The compiler calls Attribute for each name in each expression.
var recordAttributes = sync.OnceValue((&Scope{}).attributes)

// environment gives the type of every name. Where values are JSON and the source declares no fields, any name may be a
// member, of any type.
func (s *Scope) environment() types.Map {
	env := types.Map{}
	if s.shape.Key.Name != "" {
		env[s.shape.Key.Name] = goType(s.shape.Key.Type)
	}
	for _, c := range s.shape.Fields.Columns {
		env[c.Name] = goType(c.Type)
	}
	for name, m := range s.qualified {
		env[name] = goType(m.kind)
	}
	for name, t := range s.attributes() {
		env[name] = t
	}
	if s.isOpen() {
		env[types.Extra] = types.Any
	}
	return env
}

// goType returns the type that expr's checker sees for t. expr has no decimal type, so a decimal is
// declared as a float; see decimal_types.go.
func goType(t row.Type) types.Type {
	switch t {
	case row.Bool:
		return types.Bool
	case row.Int:
		return types.Int
	case row.Float, row.Decimal:
		return types.Float64
	case row.String:
		return types.String
	}
	return types.Any
}

// names lists what a mistyped name may have been meant to be.
func (s *Scope) names() []string {
	names := slices.Sorted(maps.Keys(s.environment()))
	return slices.DeleteFunc(names, func(name string) bool { return name == types.Extra })
}

// Compile checks source and makes it ready to run. Its error is a *CompileError.
//
// The forms sql("...") and guarded(...) have compilers of their own. Any other expression is first
// compiled by expr with the declared types, only to check it and to infer its type. build then makes
// the programs that run.
func (s *Scope) Compile(source string) (*Program, error) {
	tree, err := parser.Parse(source)
	if err != nil {
		return nil, s.fault(err)
	}
	if texts := sqlTexts(tree.Node); len(texts) > 1 {
		return s.compileGuardedSQL(source, texts)
	}
	if arguments := guardedArguments(source, tree.Node); arguments != nil {
		return s.compileGuarded(source, arguments)
	}
	if text := sqlText(tree.Node); text != nil {
		return s.compileSQL(source, text)
	}
	lowered := s.lower(source, tree.Node)
	times, asText := s.timeComparisons(source, tree.Node)
	ast.Walk(&tree.Node, qualify{s})
	env := s.environment()
	s.unhide(tree.Node, scalar.Expr{Root: lowered}.Columns(), env)
	d, err := newDecimalTypes(s, source, tree.Node)
	if err != nil {
		return nil, s.fault(err)
	}
	// Optimizing would hide parts of the expression from refuse and build.
	options := append(decimalOptions(exactOperands{d, true}), expr.Env(env), expr.Optimize(false))
	typed, err := expr.Compile(source, options...)
	if err == nil {
		err = s.refuse(source, typed.Node())
	}
	if err == nil {
		err = d.checkArguments(typed.Node())
	}
	if err != nil {
		return nil, s.fault(err)
	}
	// The machine's program knows no types: a field that a record lacks is nil there, whatever was declared.
	for name := range env {
		env[name] = types.Any
	}
	d.times = times
	p, err := s.build(d, lowered, typed.Node(), expr.Env(env))
	if err != nil {
		return nil, s.fault(err)
	}
	p.timesAsText = asText
	p.markOpaque()
	return p, nil
}

// unhide lets fields shadow expr's built-in functions, such as type and count, in a scope without
// declared fields. A name that the expression also calls is left alone, because expr would no
// longer resolve the call to the built-in.
func (s *Scope) unhide(root ast.Node, columns []scalar.Column, env types.Map) {
	if env[types.Extra] == nil {
		return
	}
	for _, name := range s.identifiers(columns) {
		called := ast.Find(root, func(n ast.Node) bool {
			b, ok := n.(*ast.BuiltinNode)
			return ok && b.Name == name
		})
		if _, function := builtin.Index[name]; function && called == nil && env[name] == nil {
			env[name] = types.Any
		}
	}
}

// refuse rejects expressions that expr accepts but that cannot be evaluated correctly:
//
//   - $env, because only the names that an expression mentions are loaded.
//   - Calls of unknown functions, which pass as fields in a scope without declared fields.
//   - A name that could mean either the key or a JSON member. The name value is exempt, because it
//     always means the whole value.
func (s *Scope) refuse(source string, n ast.Node) error {
	return firstProblem(source, n, func(n ast.Node) string {
		id, named := n.(*ast.IdentifierNode)
		call, called := n.(*ast.CallNode)
		if called {
			id, called = call.Callee.(*ast.IdentifierNode)
		}
		switch {
		case called && id.Value == "sql":
			return `sql("...") takes one string literal, and must be the whole expression`
		case called && !isInternal(id.Value):
			return unknownFunction(id.Value)
		case named && id.Value == "$env":
			return `$env is not known here, expected a name; a field with another name is value["NAME"]`
		case named && s.shape.Format == format.JSON && id.Value == s.shape.Key.Name && id.Value != "value":
			return fmt.Sprintf("%s may be the key or a field of the value, expected key or value.%s", id.Value, id.Value)
		}
		return ""
	})
}

// firstProblem returns an error at a node for which problem has a message, or nil if there is none.
func firstProblem(source string, root ast.Node, problem func(ast.Node) string) error {
	at := ast.Find(root, func(n ast.Node) bool { return problem(n) != "" })
	if at == nil {
		return nil
	}
	return (&file.Error{Location: at.Location(), Message: problem(at)}).Bind(file.NewSource(source))
}

// resultType returns the type that expr's checker has inferred for n. It returns row.Any if that is
// no scalar type, or may be wrong.
func resultType(n ast.Node) row.Type {
	t := n.Type()
	if t == nil {
		return row.Any
	}
	if t.Kind() == reflect.Bool {
		return row.Bool
	}
	if misjudged(n) {
		return row.Any
	}
	switch t.Kind() {
	case reflect.Int, reflect.Int64:
		return row.Int
	case reflect.Float64:
		return row.Float
	case reflect.String:
		return row.String
	}
	return row.Any
}

// misjudged reports whether expr may infer a wrong type for n. For example, it infers int for the
// maximum of an int and a float, and for a conditional with an int branch and a dynamic one. The
// mistake propagates to enclosing expressions unless their result type is fixed.
func misjudged(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ConditionalNode:
		return unlike(n.Exp1, n.Exp2)
	case *ast.BinaryNode:
		return passesOn(n.Operator) && (misjudged(n.Left) || misjudged(n.Right))
	case *ast.UnaryNode:
		return misjudged(n.Node)
	case *ast.VariableDeclaratorNode:
		return misjudged(n.Value) || misjudged(n.Expr)
	case *ast.SequenceNode:
		return misjudged(n.Nodes[len(n.Nodes)-1])
	case *ast.PredicateNode:
		return misjudged(n.Node)
	case *ast.ChainNode:
		return misjudged(n.Node)
	case *ast.MemberNode:
		return misjudged(n.Node)
	case *ast.SliceNode:
		return misjudged(n.Node)
	case *ast.ArrayNode:
		return slices.ContainsFunc(n.Nodes, misjudged)
	case *ast.BuiltinNode:
		switch n.Name {
		case "mean", "median":
			return true
		case "max", "min":
			return unlike(n.Arguments...)
		}
		return !certain[n.Name] && slices.ContainsFunc(n.Arguments, misjudged)
	}
	return false
}

// passesOn reports whether the result of an operator has a type that follows from those of its
// operands.
func passesOn(operator string) bool { return slices.Contains([]string{"+", "-", "*", "??"}, operator) }

// certain are the functions whose results have one type, whatever they are given.
var certain = map[string]bool{
	"int": true, "float": true, "string": true, "type": true, "round": true, "floor": true, "ceil": true, "len": true,
	"count": true, "findIndex": true,
	"findLastIndex": true, "indexOf": true, "lastIndexOf": true, "upper": true, "lower": true, "trim": true,
	"trimPrefix": true, "trimSuffix": true,
	"replace": true, "repeat": true, "join": true, "toJSON": true, "toBase64": true, "fromBase64": true,
}

// unlike reports whether the parts have different types, or any has a misjudged one. nil is
// compatible with every type.
func unlike(parts ...ast.Node) bool {
	parts = slices.DeleteFunc(slices.Clone(parts), func(part ast.Node) bool {
		_, none := part.(*ast.NilNode)
		return none
	})
	return slices.ContainsFunc(parts, func(part ast.Node) bool {
		return part.Type().Kind() != parts[0].Type().Kind() || misjudged(part)
	})
}

// isComposed reports whether expr's checker has inferred a list or a map for n.
func isComposed(n ast.Node) bool {
	t := n.Type()
	return t != nil && (t.Kind() == reflect.Slice || t.Kind() == reflect.Map)
}

// fault converts an error of expr to a *CompileError in the terms of a pipeline file. For an unknown
// name, it suggests a similar one, or else lists all names. It never suggests left for left.totl,
// because the mistake is then in the member.
func (s *Scope) fault(err error) error {
	var at *file.Error
	if !errors.As(err, &at) {
		return &CompileError{Line: 1, Column: 1, Message: err.Error()}
	}
	message := inOwnTerms(at.Message)
	if name, ok := strings.CutPrefix(message, "unknown name "); ok {
		others := slices.DeleteFunc(s.names(), func(parent string) bool { return strings.HasPrefix(name, parent+".") })
		message += nearest.Hint(name, others)
		if nearest.Match(name, others) == "" {
			message += fmt.Sprintf(" (known names: %s)", strings.Join(s.names(), ", "))
		}
	}
	return &CompileError{Line: max(at.Line, 1), Column: at.Column + 1, Message: message}
}

// member returns the index of the JSON member called name in s.members, and adds it if it is new.
func (s *Scope) member(name string) int {
	if i := slices.Index(s.members, name); i >= 0 {
		return i
	}
	s.members = append(s.members, name)
	return len(s.members) - 1
}
