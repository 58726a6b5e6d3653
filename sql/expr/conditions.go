package expr

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/function"
)

// IsComparison reports whether e is one of =, <>, <, <=, > and >=.
func IsComparison(e *Expr) bool { return e.Calls("<>") || Mirrored[e.Operator()] != "" }

// ComparesTextWithNumber reports whether e is a comparison that reads its strings as numbers.
func (e *Expr) ComparesTextWithNumber() bool {
	return (IsComparison(e) || e.Calls("IN", "BETWEEN")) &&
		slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Type.Kind == types.String }) &&
		slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Type.IsNumber() })
}

// OperationCanFail reports whether the outermost operation of e can cause an error for some record,
// as a division or a CAST to a number can. It does not look at the operations in the arguments. To
// be safe, it reports true for every function that is not known to always have a result.
func OperationCanFail(e *Expr) bool {
	if e.Constant() {
		return false
	}
	if e.Op == Cast {
		// Every value has a text, except a VARIANT that holds an object or an array.
		return e.Name != "TRY_CAST" && (e.Type.Kind != types.String || e.Args[0].Type.Kind == types.Variant)
	}

	// These operations, like the comparisons, have a result for all arguments. The exception is a
	// comparison of a string with a number, because the string may be no number.
	total := e.Calls("AND", "OR", "NOT", "IN", "BETWEEN", "IS NULL", "IS TRUE", "IS FALSE", "IS DISTINCT FROM",
		"IF", "CASE", "COALESCE", "ROW", "NAMED_ROW", "LOWER", "UPPER", implied.NaNAsNull, function.FromJSONB)
	return e.Op == Call && !total && !IsComparison(e) || e.ComparesTextWithNumber()
}

// OperandsOfAnd splits e at each AND, and removes IS TRUE around the operands. The results are all
// true exactly if e is true. e may be nil.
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

// Conjuncts splits e as OperandsOfAnd does, for a caller that computes each operand only if all
// earlier ones are true. A plain a AND b differs from that: it also computes b if a is null. After a
// split, an error of b would be missed in that case. So if e can fail and has such a plain AND,
// Conjuncts returns it whole.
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

// MayFail is a more cautious test than CanFail. It reports false only if e consists of fields,
// literals, comparisons, NOT, AND, OR, IN and IS NULL, and compares no string with a number. The
// planner of joins uses it to decide which conditions it may reorder or apply early.
func MayFail(e *Expr) bool {
	if e.ComparesTextWithNumber() {
		return true
	}

	compares := IsComparison(e) || slices.Contains([]string{"NOT", "AND", "OR", "IN", "IS NULL"}, e.Name)
	return e.Op != Field && e.Op != Literal && (!compares || slices.ContainsFunc(e.Args, MayFail))
}
