package expression

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/vm"
)

// The library expr, whose virtual machine runs an expression, does not tell which argument of its
// functions has the wrong type. After such a function has failed, the record runs again through a
// program that checks the arguments of that one call.

// site is a call of one of expr's functions.
type site struct {
	name string
	// checking returns the program that checks the arguments. It is compiled at the first error.
	checking func() (*vm.Program, error)
}

const argumentName = "$argument"

// sitesOf returns the calls of expr's functions in a checked expression, by their positions in
// source. options are those with which its careful program was compiled.
func sitesOf(source string, root ast.Node, options []expr.Option) map[file.Location]site {
	sites := map[file.Location]site{}
	ast.Find(root, func(n ast.Node) bool {
		if b, ok := n.(*ast.BuiltinNode); ok {
			checks := []expr.Option{expr.Function(argumentName, checkArgument), expr.Patch(checkArguments{b.Location()})}
			sites[b.Location()] = site{b.Name, sync.OnceValues(func() (*vm.Program, error) {
				return expr.Compile(source, slices.Concat(checks, options)...)
			})}
			addElements(sites, b)
		}
		return false
	})
	return sites
}

// addElements registers each # in the predicate of b as a position of that call. If a function such
// as map gets an object in place of a list, expr reports the error at the #. Inner calls are added
// first, so a # that has a site already belongs to one of those.
func addElements(sites map[file.Location]site, b *ast.BuiltinNode) {
	ast.Find(b, func(n ast.Node) bool {
		if _, isElement := n.(*ast.PointerNode); isElement && sites[n.Location()].name == "" && hasPredicate(b) {
			sites[n.Location()] = sites[b.Location()]
		}
		return false
	})
}

func hasPredicate(b *ast.BuiltinNode) bool {
	return slices.ContainsFunc(b.Arguments, func(n ast.Node) bool { _, is := n.(*ast.PredicateNode); return is })
}

// wantedTypes returns the types that the parameters of one of expr's functions take. The last entry
// also applies to further arguments, and an empty one takes any type.
func wantedTypes(name string) []string {
	const number = "int or float or decimal"
	switch name {
	case "upper", "lower", "trim", "trimPrefix", "trimSuffix", "hasPrefix", "hasSuffix", "indexOf", "lastIndexOf",
		"fromJSON", "toBase64", "fromBase64", "date", "duration", "timezone":
		return []string{"string"}
	case "split", "splitAfter":
		return []string{"string", "string", "int or float"}
	case "replace":
		return []string{"string", "string", "string", "int or float"}
	case "repeat":
		return []string{"string", "int or float"}
	case "abs", "ceil", "floor", "round":
		return []string{number}
	case "int", "float":
		return []string{number + " or string"}
	case "min", "max", "mean", "median":
		return []string{number + " or list"}
	case "bitand", "bitor", "bitxor", "bitnand", "bitnot", "bitshl", "bitshr", "bitushr":
		return []string{"int"}
	case "len":
		return []string{"string or list or object"}
	case "keys", "values", "toPairs":
		return []string{"object"}
	case "concat", "flatten", "fromPairs", "reverse", "uniq":
		return []string{"list"}
	case "join", "sort", "sortBy":
		return []string{"list", "string"}
	case "take":
		return []string{"list", "int"}
	case "all", "any", "one", "none", "map", "filter", "find", "findIndex", "findLast", "findLastIndex", "count",
		"sum", "groupBy", "reduce":
		return []string{"list", ""}
	}
	return []string{""}
}

// checkArguments passes the arguments of the call at one place through checkArgument.
type checkArguments struct{ at file.Location }

// Visit implements ast.Visitor.
func (c checkArguments) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BuiltinNode)
	if !ok || n.Location() != c.at {
		return
	}
	wanted := wantedTypes(n.Name)
	for i, argument := range n.Arguments {
		if _, predicate := argument.(*ast.PredicateNode); !predicate {
			n.Arguments[i] = call(argumentName, argument, &ast.IntegerNode{Value: i + 1},
				&ast.StringNode{Value: wanted[min(i, len(wanted)-1)]})
		}
	}
}

// argumentError is an argument of the wrong type.
type argumentError struct{ error }

// checkArgument returns the argument params[0], or an argumentError if it has the wrong type.
// params[1] is its position, counted from 1, and params[2] is its entry of wantedTypes.
func checkArgument(params ...any) (any, error) {
	found, wanted := typeName(fmt.Sprintf("%T", params[0])), params[2].(string)
	if wanted == "" || slices.Contains(strings.Split(wanted, " or "), found) {
		return params[0], nil
	}
	wanted = strings.Replace(wanted, "int or float or decimal", "number", 1)
	return nil, argumentError{fmt.Errorf("argument %d is of type %s, want %s", params[1], found, wanted)}
}

// explain rewords an error of the machine, which has run p on the environment of f. If one of expr's
// functions has failed, explain runs the record again with checks, to name the wrong argument.
func (p *Program) explain(f *Frame, err error) error {
	at, located := errors.AsType[*file.Error](err)
	if !located {
		return err
	}
	message := inOwnTerms(at.Message)
	s, inCall := p.sites[at.Location]
	if !inCall {
		return errors.New(message)
	}
	if program, err := s.checking(); err == nil {
		_, err = f.machine.Run(program, f.env)
		if wrong, ok := errors.AsType[argumentError](err); ok {
			message = wrong.Error()
		}
	}
	return errors.New(s.name + ": " + strings.TrimPrefix(message, s.name+": "))
}
