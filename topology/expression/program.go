package expression

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// One expression is compiled several times. It gets two programs for expr's machine (see large.go)
// and code for package typed. Most expressions get these a second time, under the rules of key form
// 0, because a job may have state whose keys were computed under those rules. This file builds all
// those versions.

// Legacy returns the program under the rules of key form 0: floats are rounded as they are read,
// string() is Go's %v, strings are sliced by bytes, and keys are not made canonical, so that
// {"a":1,"b":2} and {"b":2,"a":1} are two keys. State that was keyed under these rules can be found
// only under them. A program with decimals, or with a function of package function, is its own
// Legacy.
func (p *Program) Legacy() *Program {
	if p.legacy == nil {
		return p
	}
	return p.legacy
}

// Canonical reports whether p follows the current rules. Its results are then written in canonical
// form where they serve as keys.
func (p *Program) Canonical() bool { return !p.isLegacy }

// SameAsLegacy reports whether p and p.Legacy() give the same result for every record that both
// accept. It judges only p itself, and assumes that both get the same input from upstream.
func (p *Program) SameAsLegacy() bool { return p.sameAsLegacy }

// memberPrefix begins the inputs that name one field of the value.
const memberPrefix = "value."

// Inputs returns the fields and attributes of the record that the expression reads. It is more
// precise than Names. For value.a + value.b, Inputs returns value.a and value.b, and Names returns
// only value.
func (p *Program) Inputs() []string { return p.inputs }

// FieldOf returns the field of the value that one of Inputs names. It reports false for an attribute.
func FieldOf(input string) (field string, ok bool) {
	return strings.TrimPrefix(input, memberPrefix), !Attribute(input)
}

// followsRules reports whether n is a call or a slice whose result may differ between the legacy
// rules and the current ones.
func followsRules(n ast.Node) bool {
	_, isSlice := n.(*ast.SliceNode)
	name, _ := callee(n)
	return isSlice ||
		slices.Contains([]string{"string", "indexOf", "lastIndexOf", "toJSON", "int", "uniq", "groupBy"}, name)
}

// build compiles a checked expression for package typed and for the virtual machine of the library
// expr, under both today's rules and the legacy ones. All names in env have the type any. tree is
// the lowered expression, and typed is its syntax tree with the types that expr has inferred.
func (s *Scope) build(d *decimalTypes, tree scalar.Node, typed ast.Node, env expr.Option) (*Program, error) {
	p := &Program{
		source: d.source, tree: tree, result: d.resultType(typed), composed: isComposed(typed), decimals: d.used(typed),
	}
	p.static = s.shape.Types.TypeOf(p.Scalar())
	// The rules of key form 0 have neither decimals nor the functions of package function, so no state
	// has legacy keys from an expression that uses them. Any other expression counts as equal under
	// both rules only if the type of its result is known, and no part of it depends on the rules.
	isNew := p.decimals || len(d.library) > 0
	p.sameAsLegacy = isNew || p.result != row.Any && ast.Find(typed, followsRules) == nil
	p.inputs, p.objects = s.inputs(p.Scalar().Columns()), s.objectsAt(typed)
	if !isNew {
		legacy := *p
		legacy.isLegacy = true
		p.legacy = &legacy
		if err := s.generate(p.legacy, d, typed, env); err != nil {
			return nil, err
		}
	}
	s.watch(p.Scalar().Columns())
	return p, s.generate(p, d, typed, env)
}

// generate compiles the versions of p under one set of rules. It also decides whether p is simple,
// and so whether its general path runs in package typed or in expr's machine.
func (s *Scope) generate(p *Program, d *decimalTypes, typed ast.Node, env expr.Option) (err error) {
	common := append(decimalOptions(exactOperands{decimalTypes: d}), env)
	options := slices.Concat(common, machineOptions(p.isLegacy))
	if p.machine, err = expr.Compile(p.source, options...); err != nil {
		return err
	}
	options = append(options, carefulOptions(p.decimals)...)
	if p.careful, err = expr.Compile(p.source, options...); err != nil {
		return err
	}
	p.sites = sitesOf(p.source, typed, options)
	// Program.run switches to the careful program if the record has a number that expr cannot
	// calculate with, such as a decimal or a very large int. These expressions can produce such a
	// number from any record, so they always run the careful program.
	if p.decimals || readsJSON(typed) || d.library.makesObjects() {
		p.machine = p.careful
	}
	// The tree for package typed is compiled without types too. If n were known as an int, expr
	// would rewrite `n in 1..5` to two comparisons, although n may be nil.
	plain, err := expr.Compile(p.source, common...)
	if err != nil {
		return err
	}
	code := s.newCode(p, d.library, plain.Node())
	// If arithmetic on constants overflows, expr's optimizer has put the wrapped value into this
	// tree. The machine then runs the expression and reports the overflow, except under the legacy
	// rules.
	p.simple = s.isSimple(d.library, code.Root) && (p.isLegacy || !constantsOverflow(p.source))
	p.general = p.run
	if p.simple {
		p.general = s.simpleEvaluator(code)
	}
	p.names = s.bindings(p)
	p.literal, p.member = len(p.names) == 0, -1
	switch {
	case p.isLegacy: // a legacy program has no fast path
	case p.simple:
		p.member = s.copiedMember(plain.Node())
		s.setCode(p, code)
	default:
		// Compile the tree for the fast path again without expr's optimizer, which folds constants
		// without a check for overflow, and would so hide that error.
		if plain, err = expr.Compile(p.source, append(common, expr.Optimize(false))...); err != nil {
			return err
		}
		s.setCode(p, s.newCode(p, d.library, plain.Node()))
	}
	return nil
}

// copiedMember recognizes an expression that is only the name of a JSON member of type Any, so that
// EvalAny can copy the member's text without parsing it. It returns the index of that member, or
// -1. It is always -1 in a scope with sides or known objects.
func (s *Scope) copiedMember(n ast.Node) int {
	id, ok := n.(*ast.IdentifierNode)
	if !ok || s.shape.Format != format.JSON || s.sides != nil || s.hasObjects() || Attribute(id.Value) {
		return -1
	}
	if i := s.shape.Fields.Index(id.Value); i >= 0 && s.shape.Fields.Columns[i].Type != row.Any {
		return -1
	}
	return s.member(id.Value)
}

// decimalOptions returns the functions and patches that every compilation needs, not only those for
// decimals: Weir's own functions, the members of known objects, exact arithmetic, and the
// comparisons of times.
func decimalOptions(operands exactOperands) []expr.Option {
	options := append(operands.library.options(operands.checking), expr.Patch(qualify{operands.scope}),
		expr.Patch(decimalCalls{}), expr.Patch(operands))
	options = append(options, expr.Patch(operands.times))
	for name := range valueFunctions {
		options = append(options, expr.Function(name, boxed(name)))
	}
	return options
}

// machineOptions returns the functions and patches that correct expr's machine: overflow checks, a
// fixed order of members, comparisons, and exact JSON. The legacy rules lack the corrections for
// text.
func machineOptions(legacy bool) []expr.Option {
	options := []expr.Option{
		expr.Function(checkedName, checked), expr.Function(sumName, sum), expr.Function(numericName, numeric),
		expr.Patch(checkInts{}),
		expr.Function(orderedName, ordered), expr.Patch(orderMembers{}),
		expr.Function(operateName, operate), expr.Function(amongName, among), expr.Patch(compareAll{}),
		expr.Function(withinName, within), expr.Function(listName, list),
		expr.Function(readName, reader(legacy)), expr.Function(namedName, named), expr.Patch(exactJSON{}),
		expr.Function(ownTypeName, withoutGoName, new(func(string) string)), expr.Patch(ownTypeNames{}),
	}
	if legacy {
		return options
	}
	return append(options,
		expr.Function(textName, unary(toText)), expr.Function(sliceName, slice), expr.Function(indexName, index),
		expr.Patch(textFunctions{}))
}

// carefulOptions returns what the careful program needs in addition; see large.go. If the expression
// has decimals, it sorts numbers by their exact values, and otherwise as floats.
func carefulOptions(decimals bool) []expr.Option {
	patch := convertNumbers{sortBy: roundedName}
	if decimals {
		patch.sortBy = sortKeyName
	}
	return []expr.Option{
		expr.Function(roundedName, unary(rounded)), expr.Function(floatsName, unary(floats)),
		expr.Function(sortKeyName, sortKey),
		expr.Function(groupKeyName, unary(groupKey)), expr.Function(uniqName, uniq), expr.Function(inName, in),
		expr.Function(isListName, unary(isList)), expr.Function(containerName, unary(container)),
		expr.Patch(patch),
	}
}

// goValue returns the conversion of values for the machine. Under the legacy rules, it rounds
// floats. Otherwise a number keeps its digits.
func goValue(legacy bool) func(row.Value) (any, error) {
	if !legacy {
		return func(v row.Value) (any, error) { return v.Exact(), nil }
	}
	return func(v row.Value) (any, error) {
		v, err := v.Rounded()
		return v.Go(), err
	}
}
