package expression

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// Package typed compiles an expression to instructions, which is the fast path. This file prepares
// its input: the tree of the expression after the library expr has compiled and patched it, the
// definitions of its functions, and a reader for each column. The machine is expr's virtual
// machine, which runs the expressions that are not simple.

// Code returns the tree from which package typed compiles the instructions of p, or nil if p has no
// fast path. p need not belong to the scope of this frame.
func (*fastPath) Code(p *Program) *typed.Code { return p.code }

// newCode lowers the patched syntax tree of p for package typed.
func (s *Scope) newCode(p *Program, calls library, root ast.Node) *typed.Code {
	l := s.newLowering(p.source, root)
	l.patched = true
	code := &typed.Code{Root: l.node(root), Library: calls, General: generalOperation, Within: isWithin}
	if p.isLegacy {
		code.General, code.RoundsFloats = legacyOperation, true
	}
	return code
}

// setCode gives p its fast path, if it can have one. The machine reads all names of an expression
// before it evaluates any part, so the fast path of an expression that is not simple loads them
// first too. Such an expression gets no fast path if it needs all headers, or the whole value as an
// object.
func (s *Scope) setCode(p *Program, code *typed.Code) {
	code.Machine = !p.simple
	columns := scalar.Expr{Root: code.Root}.Columns()
	if code.Machine {
		isWhole := s.shape.Format == format.JSON || s.shape.Format == format.Row
		for _, b := range p.names {
			if b.name == "headers" || b.name == "value" && (isWhole || slices.ContainsFunc(columns, viaValue)) {
				return
			}
			code.Preload = append(code.Preload, lowering{scope: s, patched: true}.column(b.name))
		}
		columns = code.Preload
	}
	for _, c := range columns {
		s.setReader(c, s.reader(c))
	}
	// The expression is only the name of a top-level field, so a step may copy that field unparsed.
	if c, ok := code.Root.(scalar.Column); ok && !code.Machine && c.Kind == scalar.Field && len(c.Path) == 1 {
		code.Copies = &c
	}
	p.code = code
	// Eval tries the fast path only for a program that has a number, under which frames cache its
	// instructions. A simple expression that is just a constant or a top-level name gets none,
	// because the general path returns its value directly.
	if _, isCall := code.Root.(scalar.Call); isCall || code.Machine || slices.ContainsFunc(columns, isNested) {
		s.programs++
		p.number = s.programs
	}
}

func viaValue(c scalar.Column) bool { return c.ViaValue }

func isNested(c scalar.Column) bool { return len(c.Path) > 1 }

// readerName identifies the first name of a column's path.
func readerName(c scalar.Column) string { return string(c.Kind) + " " + strconv.Quote(c.Name()) }

// reader returns the evaluator for the first name of a column's path.
func (s *Scope) reader(c scalar.Column) evaluator {
	if c.ViaValue {
		return s.field(c.Name())
	}
	return s.name(c.Name())
}

func (s *Scope) setReader(c scalar.Column, read evaluator) {
	if s.readers == nil {
		s.readers = map[string]evaluator{}
	}
	s.readers[readerName(c)] = read
}

// patchedLeaf lowers the leaves that patches and expr's optimizer make, and returns nil for other nodes.
func patchedLeaf(n ast.Node) scalar.Node {
	switch n := n.(type) {
	case *ast.FloatNode:
		return scalar.Const{Type: row.Float, Text: strconv.FormatFloat(n.Value, 'g', -1, 64)}
	case *ast.ConstantNode:
		if d, ok := n.Value.(row.DecimalNumber); ok {
			return scalar.Const{Type: row.Decimal, Text: d.String()}
		}
		return scalar.Call{Fn: "constant"}
	}
	return nil
}

// generalOperation implements typed.Code.General. It returns the definition of the operator or
// function fn with n arguments, or nil if there is none here. fn is a name from lower.go, where
// "weir." marks a function of Weir and "expr." one of expr.
func generalOperation(fn string, n int) typed.Operation {
	switch name, isFunction := strings.CutPrefix(fn, "weir."); {
	case isFunction:
		return valueFunctions[name]
	case n == 2:
		return operation(fn)
	case n == 1 && fn == "-":
		return func(x, _ row.Value) (row.Value, error) { return negate(x) }
	case n == 1 && fn == "expr.string":
		return func(x, _ row.Value) (row.Value, error) { return valueText(x), nil }
	}
	return nil
}

// legacyOperation returns the general definition of a function under the legacy rules; see
// Program.Legacy.
func legacyOperation(fn string, n int) typed.Operation {
	if fn != "expr.string" {
		return generalOperation(fn, n)
	}
	return func(x, _ row.Value) (row.Value, error) {
		if x.Kind() == row.IsString {
			return x, nil
		}
		return row.OfString(fmt.Sprint(x.Go())), nil
	}
}
