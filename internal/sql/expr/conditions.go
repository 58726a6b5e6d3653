package expr

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/types"
)

// IsComparison reports whether e is one of =, <>, <, <=, > and >=.
func IsComparison(e *Expr) bool { return e.Calls("=", "<>", "<", "<=", ">", ">=") }

// ComparesTextWithNumber reports whether e is a comparison that reads its strings as numbers.
func (e *Expr) ComparesTextWithNumber() bool {
	return (IsComparison(e) || e.Calls("IN", "BETWEEN")) &&
		slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Type.Kind == types.String }) &&
		slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Type.IsNumber() })
}

// OperationCanFail is false if the outermost operation of e has a result for all arguments.
func OperationCanFail(e *Expr) bool {
	if e.Constant() {
		return false
	}
	if e.Op == Cast {
		return e.Name != "TRY_CAST" && e.Type.Kind != types.String
	}

	total := e.Calls("AND", "OR", "NOT", "IN", "BETWEEN", "IS NULL", "IS TRUE", "IS FALSE", "IS DISTINCT FROM",
		"IF", "CASE", "COALESCE", "ROW", "NAMED_ROW", "LOWER", "UPPER")
	return e.Op == Call && !total && !IsComparison(e) || e.ComparesTextWithNumber()
}

// OperandsOfAnd returns conditions that are all true exactly if e is true. e may be nil.
func OperandsOfAnd(e *Expr) (all []*Expr) {
	if e == nil {
		return nil
	}
	if !e.Calls("AND", "IS TRUE") {
		return []*Expr{e}
	}

	for _, arg := range e.Args {
		all = append(all, OperandsOfAnd(arg)...)
	}
	return all
}

// Conjuncts returns conditions that are all true exactly if e is true. Each is computed only if those
// before it are true.
func (e *Expr) Conjuncts() []*Expr {
	if e.CanFail() && !stopsAtNull(e) {
		return []*Expr{e}
	}
	return OperandsOfAnd(e)
}

// stopsAtNull reports whether a null operand ends a chain of AND, as false does.
func stopsAtNull(e *Expr) bool {
	return e.Calls("IS TRUE") || e.Calls("AND") && stopsAtNull(e.Args[0]) && stopsAtNull(e.Args[1])
}

// CanFail reports whether an operation in e lacks a result for some arguments.
func (e *Expr) CanFail() bool { return e.Contains(OperationCanFail) }

// Mirrored has the operator of each comparison for swapped operands.
var Mirrored = map[string]string{"=": "=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// MayFail is false if e only compares fields and constants.
func MayFail(e *Expr) bool {
	if e.ComparesTextWithNumber() {
		return true
	}

	compares := Mirrored[e.Name] != "" || slices.Contains([]string{"<>", "NOT", "AND", "OR", "IN", "IS NULL"}, e.Name)
	return e.Op != Field && e.Op != Literal && (!compares || slices.ContainsFunc(e.Args, MayFail))
}
