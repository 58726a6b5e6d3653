package analysis

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// An error in an expression need not count for a row that a later step filters out. Guards
// therefore rewrites the condition of such a filter for the steps upstream of it. This file has the
// operations on conditions that Guards uses for that.

// commonConditions returns the conditions that are in each of the lists.
func commonConditions(lists [][]*expr.Expr) []*expr.Expr {
	if len(lists) == 0 {
		return nil
	}

	common := slices.Clone(lists[0])
	for _, list := range lists[1:] {
		common = slices.DeleteFunc(common, func(e *expr.Expr) bool {
			return !slices.ContainsFunc(list, func(other *expr.Expr) bool { return expr.SameText(e, other) })
		})
	}
	return common
}

// rejectsNulls reports whether a condition is known not to be true if all its fields are null.
func rejectsNulls(e *expr.Expr) bool {
	switch {
	case e.Calls("AND", "IS TRUE"):
		return slices.ContainsFunc(e.Args, rejectsNulls)
	case e.Calls("OR"):
		return rejectsNulls(e.Args[0]) && rejectsNulls(e.Args[1])
	case e.Calls("NOT") && e.Args[0].Calls("IS NULL"):
		return passesNulls(e.Args[0].Args[0])
	}
	return passesNulls(e)
}

// passesNulls reports whether e is known to be null if all its fields are.
func passesNulls(e *expr.Expr) bool {
	switch {
	case e.Op == expr.Cast, expr.IsComparison(e), e.Calls("NOT", "+", "-", "*", "/", "%"):
		return slices.ContainsFunc(e.Args, passesNulls)
	case e.Calls("IN", "BETWEEN", "LIKE", "ILIKE", "REGEXP", "LOWER", "UPPER", "SUBSTRING", "LEFT", "CHAR_LENGTH"):
		return passesNulls(e.Args[0])
	}
	return e.Op == expr.Field
}

// overInput takes conditions on the output columns of a step, and returns the same conditions in
// terms of the step's input. It splits them at AND, and leaves out those that inlined cannot
// rewrite.
func overInput(conditions []*expr.Expr, columns []relation.Column) (rewritten []*expr.Expr) {
	for _, e := range conditions {
		rewritten = append(rewritten, expr.OperandsOfAnd(inlined(e, columns))...)
	}
	return rewritten
}

// inlined returns e with the values of columns in place of their fields. If the column total is
// price * n, then total > 0 becomes price * n > 0. It returns nil if e reads anything but those
// columns with their own types, such as the key of the record, or if the text would exceed
// maxGuardBytes.
func inlined(e *expr.Expr, columns []relation.Column) *expr.Expr {
	if e.Op == expr.Field || e.Op == expr.Part {
		i := slices.IndexFunc(columns, func(c relation.Column) bool { return c.Field == e.Name })
		if e.Op == expr.Part || i < 0 || columns[i].Value.Type != e.Type {
			return nil
		}
		return columns[i].Value
	}

	args := make([]*expr.Expr, len(e.Args))
	size := 0
	for i, arg := range e.Args {
		args[i] = inlined(arg, columns)
		if args[i] == nil || size+len(args[i].Text) > maxGuardBytes {
			return nil
		}
		size += len(args[i].Text)
	}
	return expr.New(e.Op, e.Name, e.Type, args...)
}
