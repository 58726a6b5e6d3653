package expression

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/file"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// Package function implements the functions that Weir adds to the language, such as sha256. Each
// call is bound separately at compile time, with its constant arguments and its secrets. It gets an
// internal name with its position in the text, such as $sha256@12, under which expr calls it.

// library holds the calls of package function in one expression, by their internal names. A name
// is replaced only where it is called, so a field may have the same name as a function.
type library map[string]*function.Call

// decimalFunctions are the other functions that Weir adds; see decimalCalls.
var decimalFunctions = []string{"decimal", "roundHalfEven"}

// isInternal reports whether name is that of one of valueFunctions or of a library call. Other names
// with a dollar sign may be fields.
func isInternal(name string) bool {
	return valueFunctions[name] != nil || strings.HasPrefix(name, "$") && strings.Contains(name, "@")
}

// siteName returns the internal name for a call by name, and "" for any other node.
func siteName(n ast.Node) string {
	if c, ok := n.(*ast.CallNode); ok {
		if id, named := c.Callee.(*ast.IdentifierNode); named {
			return fmt.Sprintf("$%s@%d", id.Value, id.Location().From)
		}
	}
	return ""
}

// bindLibrary compiles the calls of a parsed expression.
func (s *Scope) bindLibrary(source string, root ast.Node) (l library, err error) {
	l = library{}
	ast.Find(root, func(n ast.Node) bool {
		name, arguments := callee(n)
		// Only calls by name are bound, up to the first error. A secret is read by the call that has
		// it as an argument, and the decimal functions are not in package function.
		if err != nil || siteName(n) == "" || isSecret(name) || slices.Contains(decimalFunctions, name) {
			return false
		}
		if f := function.Find(name); f == nil {
			err = errors.New(unknownFunction(name))
		} else {
			l[siteName(n)], err = f.Bind(s.operandsOf(arguments))
		}
		if err != nil {
			err = callError(source, n, err)
		}
		return false
	})
	return l, err
}

// operandsOf tells function.Bind which arguments are constants or secrets.
func (s *Scope) operandsOf(arguments []ast.Node) []function.Operand {
	operands := make([]function.Operand, len(arguments))
	for i, n := range arguments {
		operands[i] = function.Operand{Constant: literalOf(n), Secret: secretOf(n)}
		if secret := operands[i].Secret; secret != nil {
			s.noteSecret(secret)
		}
	}
	return operands
}

// literalOf returns the value of a string or an int literal, and null for any other node.
func literalOf(n ast.Node) row.Value {
	switch n := n.(type) {
	case *ast.StringNode:
		return row.OfString(n.Value)
	case *ast.IntegerNode:
		return row.OfInt(int64(n.Value))
	case *ast.UnaryNode:
		if digits, ok := n.Node.(*ast.IntegerNode); ok && n.Operator == "-" {
			return row.OfInt(-int64(digits.Value))
		}
	}
	return row.Value{}
}

// SkipSecrets makes Compile leave the secrets of secretEnv and secretFile unread. It is for callers
// that only analyze or describe an expression, and must work where the secrets are not available.
func (s *Scope) SkipSecrets() { s.skipsSecrets = true }

// Secrets returns the secrets that Compile has met. After SkipSecrets, a program with one of them must
// not be evaluated.
func (s *Scope) Secrets() []*function.Secret { return s.secrets }

func (s *Scope) noteSecret(secret *function.Secret) {
	secret.Skip, s.secrets = s.skipsSecrets, append(s.secrets, secret)
}

func isSecret(name string) bool { return name == function.SecretEnv || name == function.SecretFile }

// secretOf returns the secret that n stands for, or nil.
func secretOf(n ast.Node) *function.Secret {
	if name, arguments := callee(n); isSecret(name) && len(arguments) == 1 {
		if where, ok := arguments[0].(*ast.StringNode); ok {
			return &function.Secret{From: name, Name: where.Value}
		}
	}
	return nil
}

// callError places an error of a call at the argument that it names, or else at the call.
func callError(source string, n ast.Node, err error) error {
	if at, ok := errors.AsType[*function.ArgumentError](err); ok {
		_, arguments := callee(n)
		n = arguments[at.Index]
	}
	return (&file.Error{Location: n.Location(), Message: err.Error()}).Bind(file.NewSource(source))
}

// Visit implements ast.Visitor. It gives the calls their internal names. It replaces each secret
// argument by nil, because the bound call holds that secret already.
func (l library) Visit(node *ast.Node) {
	name := siteName(*node)
	if l[name] == nil {
		return
	}
	_, arguments := callee(*node)
	for i := range arguments {
		if secretOf(arguments[i]) != nil {
			ast.Patch(&arguments[i], &ast.NilNode{})
		}
	}
	ast.Patch(node, call(name, arguments...))
}

// options returns the patch and the functions that let expr run the calls. typed adds the types of
// their results. Only the compilation that checks types asks for those, because any result may be
// null at run time, and expr would optimize a typed program as if it could not.
func (l library) options(typed bool) []expr.Option {
	options := []expr.Option{expr.Patch(l)}
	for name, c := range l {
		var signatures []any
		if typed {
			signatures = append(signatures, signatureOf(c.Result))
		}
		options = append(options, expr.Function(name, boxedCall(c), signatures...))
	}
	return options
}

func signatureOf(result function.Result) any {
	switch result {
	case function.Bool:
		return new(func(...any) bool)
	case function.Int:
		return new(func(...any) int)
	case function.String:
		return new(func(...any) string)
	case function.Strings:
		return new(func(...any) []string)
	}
	return new(func(...any) map[string]any)
}

// boxedCall adapts a call to the virtual machine of the library expr.
func boxedCall(c *function.Call) func(params ...any) (any, error) {
	return func(params ...any) (_ any, err error) {
		args := make([]function.Arg, len(params))
		for i, x := range params {
			if args[i].Value, err = row.FromGo(x); err != nil {
				return nil, fmt.Errorf("%s: argument %d: %w", c.Name, i+1, err)
			}
		}
		v, err := c.Apply(args)
		return v.Exact(), err
	}
}

// makesObjects reports whether a call returns an object. That may hold numbers that expr cannot
// calculate with, such as decimals, so the expression then needs the careful program (large.go).
func (l library) makesObjects() bool {
	for _, c := range l {
		if c.Result == function.Object {
			return true
		}
	}
	return false
}

// checkArguments refuses an argument of a checked expression whose type its parameter does not take.
func (d *decimalTypes) checkArguments(root ast.Node) (err error) {
	kinds := map[row.Type]row.Kind{
		row.Bool: row.IsBool, row.Int: row.IsInt, row.Float: row.IsFloat, row.String: row.IsString,
		row.Decimal: row.IsDecimal,
	}
	ast.Find(root, func(n ast.Node) bool {
		name, arguments := callee(n)
		for i := 0; i < len(arguments) && d.library[name] != nil && err == nil; i++ {
			kind, known := kinds[d.resultType(arguments[i])]
			// resultType has no type for a list or a map. As a value, either is JSON. The argument
			// is not refused as JSON if expr may have inferred its type wrongly (misjudged).
			if isComposed(arguments[i]) && !misjudged(arguments[i]) {
				kind, known = row.IsJSON, true
			}
			if wrong := d.library[name].Check(i, kind); known && wrong != nil {
				err = callError(d.source, n, wrong)
			}
		}
		return false
	})
	return err
}

// unknownFunction returns the message for a call of a function that does not exist.
func unknownFunction(name string) string {
	if isSecret(name) {
		return function.ErrMisplacedSecret.Error()
	}
	if name == guardedName {
		return "guarded() takes an expression and its conditions, and must be the whole expression"
	}
	if _, exists := builtin.Index[name]; exists {
		return "the field " + name + " hides the function of that name"
	}
	known := slices.Concat(decimalFunctions, builtin.Names)
	for _, g := range function.All() {
		for _, f := range g.Functions {
			known = append(known, f.Name)
		}
	}
	return "there is no function " + name + nearest.Hint(name, known)
}
