package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/types"
)

// contains reports whether e or one of its parts passes a test. e may be nil.
func (e *Expr) contains(test func(*Expr) bool) bool {
	return e != nil && (test(e) || slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.contains(test) }))
}

func (e *Expr) calls(names ...string) bool { return e.Op == Call && slices.Contains(names, e.Name) }

func isClock(e *Expr) bool { return e.calls("NOW") }

func isComparison(e *Expr) bool { return e.calls("=", "<>", "<", "<=", ">", ">=") }

// ComparesTextWithNumber reports whether e is a comparison that reads its strings as numbers.
func (e *Expr) ComparesTextWithNumber() bool {
	return (isComparison(e) || e.calls("IN", "BETWEEN")) &&
		slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Type.Kind == types.String }) &&
		slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Type.IsNumber() })
}

func readsField(e *Expr, field string) bool {
	return e.contains(func(part *Expr) bool { return part.Op == Field && part.Name == field })
}

// canFail is false if the outermost operation of e has a result for all arguments.
func canFail(e *Expr) bool {
	if e.Constant() {
		return false
	}
	if e.Op == Cast {
		return e.Name == "CAST" && e.Type.Kind != types.String
	}

	total := e.calls("AND", "OR", "NOT", "IN", "BETWEEN", "IS NULL", "IS TRUE", "IS FALSE", "IS DISTINCT FROM",
		"IF", "CASE", "COALESCE", "ROW", "NAMED_ROW", "LOWER", "UPPER")
	return e.Op == Call && !total && !isComparison(e) || e.ComparesTextWithNumber()
}

// operandsOfAnd returns conditions that are all true exactly if e is true. e may be nil.
func operandsOfAnd(e *Expr) (all []*Expr) {
	if e == nil {
		return nil
	}
	if !e.calls("AND", "IS TRUE") {
		return []*Expr{e}
	}

	for _, arg := range e.Args {
		all = append(all, operandsOfAnd(arg)...)
	}
	return all
}

// commonConditions returns the conditions that are in each of the lists.
func commonConditions(lists [][]*Expr) []*Expr {
	if len(lists) == 0 {
		return nil
	}

	common := slices.Clone(lists[0])
	for _, list := range lists[1:] {
		common = slices.DeleteFunc(common, func(e *Expr) bool {
			return !slices.ContainsFunc(list, func(other *Expr) bool { return sameText(e, other) })
		})
	}
	return common
}

// rejectsNulls reports whether a condition is known not to be true if all its fields are null.
func rejectsNulls(e *Expr) bool {
	switch {
	case e.calls("AND", "IS TRUE"):
		return slices.ContainsFunc(e.Args, rejectsNulls)
	case e.calls("OR"):
		return rejectsNulls(e.Args[0]) && rejectsNulls(e.Args[1])
	case e.calls("NOT") && e.Args[0].calls("IS NULL"):
		return passesNulls(e.Args[0].Args[0])
	}
	return passesNulls(e)
}

// passesNulls reports whether e is known to be null if all its fields are.
func passesNulls(e *Expr) bool {
	switch {
	case e.Op == Cast, isComparison(e), e.calls("NOT", "+", "-", "*", "/", "%"):
		return slices.ContainsFunc(e.Args, passesNulls)
	case e.calls("IN", "BETWEEN", "LIKE", "ILIKE", "REGEXP", "LOWER", "UPPER", "SUBSTRING", "LEFT", "CHAR_LENGTH"):
		return passesNulls(e.Args[0])
	}
	return e.Op == Field
}

// overInput rewrites conditions over some columns into conditions over the input of those columns. It
// leaves out a condition that reads anything else.
func overInput(conditions []*Expr, columns []Column) (rewritten []*Expr) {
	for _, e := range conditions {
		rewritten = append(rewritten, operandsOfAnd(inlined(e, columns))...)
	}
	return rewritten
}

// inlined returns e with the values of columns in place of their fields, or nil.
func inlined(e *Expr, columns []Column) *Expr {
	if e.Op == Field || e.Op == Part {
		i := slices.IndexFunc(columns, func(c Column) bool { return c.Field == e.Name })
		if e.Op == Part || i < 0 || columns[i].Value.Type != e.Type {
			return nil
		}
		return columns[i].Value
	}

	args := make([]*Expr, len(e.Args))
	size := 0
	for i, arg := range e.Args {
		args[i] = inlined(arg, columns)
		if args[i] == nil || size+len(args[i].Text) > maxGuardBytes {
			return nil
		}
		size += len(args[i].Text)
	}
	return newExpr(e.Op, e.Name, e.Type, args...)
}
