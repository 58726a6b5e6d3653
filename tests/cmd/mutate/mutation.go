package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// mutation is one small bug in a source file.
type mutation struct {
	id          int
	at          token.Position
	description string
	edits       []edit
}

// edit replaces the bytes in [from, to). In text, $ID stands for the ID of the mutation.
type edit struct {
	from, to int
	text     string
	// rank orders the edits at one offset, so that the brackets of nested mutations match.
	rank int
}

// switched has the function of package mutant that replaces an operator, and its effect.
var switched = map[token.Token]struct{ function, effect string }{
	token.LSS: {"Less", "<= for <"},
	token.LEQ: {"AtMost", "< for <="},
	token.GTR: {"Greater", ">= for >"},
	token.GEQ: {"AtLeast", "> for >="},
	token.ADD: {"Plus", "last term dropped"},
	token.SUB: {"Minus", "last term dropped"},
}

// finder lists the possible mutations of a package.
type finder struct {
	files *token.FileSet
	info  *types.Info
	found []mutation
}

// visit adds the mutations of one node. It is the callback of ast.Inspect, and so reports whether
// the children of the node are to be visited.
func (f *finder) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.BinaryExpr:
		// A mutation is switched on at run time, so it cannot be part of a constant expression.
		if f.info.Types[n].Value != nil {
			return false
		}
		f.binary(n)
	case *ast.IfStmt:
		f.force(n.Cond, false)
		f.force(n.Cond, true)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			f.cases(n.Body.List)
		}
	case *ast.BlockStmt:
		f.skip(n.List)
	case *ast.CaseClause:
		f.skip(n.Body)
	case *ast.CommClause:
		f.skip(n.Body)
	}
	return true
}

// cases adds, for a switch without a tag, a mutation for each condition that makes it never true.
func (f *finder) cases(clauses []ast.Stmt) {
	for _, clause := range clauses {
		for _, condition := range clause.(*ast.CaseClause).List {
			f.force(condition, false)
		}
	}
}

// binary adds the mutations of a binary expression. An operand of && is made always true, and one
// of || never true, so that only the other operand counts. An operator in switched becomes a call:
// a < b turns into mutant.Less(ID, a, b).
func (f *finder) binary(n *ast.BinaryExpr) {
	if n.Op == token.LAND || n.Op == token.LOR {
		f.force(n.X, n.Op == token.LAND)
		f.force(n.Y, n.Op == token.LAND)
		return
	}

	s, found := switched[n.Op]
	result, isBasic := f.info.TypeOf(n).Underlying().(*types.Basic)
	// A + that joins strings is left alone, because mutant.Plus takes only numbers.
	if !found || !isBasic || result.Info()&types.IsString != 0 {
		return
	}
	operator := f.files.Position(n.OpPos).Offset
	comma := edit{from: operator, to: operator + len(n.Op.String()), text: ","}
	f.wrap(n, s.effect+": "+types.ExprString(n), "mutant."+s.function+"($ID, ", ")", comma)
}

// force makes a condition always true or always false.
func (f *finder) force(condition ast.Expr, value bool) {
	switch {
	case f.checksError(condition):
	case value:
		f.wrap(condition, "always true: "+types.ExprString(condition), "((", ") || mutant.On($ID))")
	default:
		f.wrap(condition, "never true: "+types.ExprString(condition), "((", ") && !mutant.On($ID))")
	}
}

// checksError reports whether a condition is like err != nil. Those are not mutated: they are so
// frequent that they would take up much of a random sample.
func (f *finder) checksError(condition ast.Expr) bool {
	n, isBinary := condition.(*ast.BinaryExpr)
	return isBinary && f.info.Types[n.Y].IsNil() && f.info.TypeOf(n.X) == types.Universe.Lookup("error").Type()
}

// skip leaves out a statement, if the code compiles without it.
func (f *finder) skip(statements []ast.Stmt) {
	for _, statement := range statements {
		var what string
		switch s := statement.(type) {
		case *ast.AssignStmt:
			if s.Tok != token.DEFINE {
				what = "assignment to " + types.ExprString(s.Lhs[0])
			}
		case *ast.IncDecStmt:
			what = types.ExprString(s.X) + s.Tok.String()
		case *ast.ExprStmt:
			what = types.ExprString(s.X)
		}

		if what != "" && !strings.HasPrefix(what, "panic(") {
			f.wrap(statement, "skipped: "+what, "if !mutant.On($ID) { ", " }")
		}
	}
}

// wrap adds a mutation that puts text around a node. An outer mutation is found before an inner one,
// and so has the lower rank. At one offset, its opening text comes first and its closing text last.
func (f *finder) wrap(n ast.Node, description, before, after string, inside ...edit) {
	start, end := f.files.Position(n.Pos()), f.files.Position(n.End())
	rank := len(f.found) + 1
	around := []edit{{start.Offset, start.Offset, before, rank}, {end.Offset, end.Offset, after, -rank}}
	f.found = append(f.found, mutation{at: start, description: description, edits: slices.Concat(around, inside)})
}

// rewrite returns source with all mutations built in. Each takes effect only while its ID is
// switched on. Lines keep their numbers.
func rewrite(source string, mutations []mutation) string {
	var edits []edit
	for _, m := range mutations {
		for _, e := range m.edits {
			e.text = strings.ReplaceAll(e.text, "$ID", strconv.Itoa(m.id))
			edits = append(edits, e)
		}
	}

	// The import of package mutant goes at the end of the package clause, so that no line is added.
	clause := strings.Index("\n"+source, "\npackage ")
	clause += strings.IndexByte(source[clause:], '\n')
	edits = append(edits, edit{from: clause, to: clause, text: fmt.Sprintf("; import %q", switchPackage)})
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Or(a.from-b.from, a.rank-b.rank) })

	var out strings.Builder
	copied := 0
	for _, e := range edits {
		out.WriteString(source[copied:e.from] + e.text)
		copied = e.to
	}
	return out.String() + source[copied:]
}
