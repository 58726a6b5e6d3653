package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
)

// emptiness tells what becomes of a value while an accumulator has no records.
type emptiness uint8

const (
	unaffected emptiness = iota
	becomesNull
	// becomesDefault is a value that no record needs to have given, such as the count 0.
	becomesDefault
	failing
)

// emptyFields has the emptiness of each field.
type emptyFields map[string]emptiness

// mayFailIfEmpty reports whether an expression may fail for the result of an accumulator without records.
func (r *backlogRules) mayFailIfEmpty(aggregate string, field accumulate.Field) bool {
	if field.UsedBy != "" {
		return true
	}

	fields := emptyFields{field.Name: becomesNull}
	f, _ := accumulate.Parse(field.Function)
	if f == accumulate.Count || f == accumulate.CountDistinct || f == accumulate.ApproxDistinct {
		fields[field.Name] = becomesDefault
	}

	for _, o := range r.graph.Operators {
		if !blueprint.Reaches(r.now, aggregate, o.Inputs()) {
			continue
		}
		for _, e := range o.Expressions {
			result := fields.ofProgram(e.Program)
			if result == failing {
				return true
			}
			if result == becomesNull && o.Keyed { // it may count the nulls
				result = becomesDefault
			}
			fields[e.Arg.Name] = max(fields[e.Arg.Name], result)
		}
	}
	return false
}

func (f emptyFields) affects(path []string) bool {
	return len(path) == 0 || slices.ContainsFunc(path, func(name string) bool { return f[name] != unaffected })
}

func (f emptyFields) ofProgram(p *expression.Program) emptiness {
	if !slices.ContainsFunc(p.Paths(), f.affects) {
		return unaffected
	}
	if e := p.SQL(); e != nil {
		if result := f.ofSQL(e); result != unaffected {
			return result
		}
	}
	if p.CanFail() {
		return failing
	}
	return becomesDefault
}

func (f emptyFields) ofSQL(e *expr.Expr) emptiness {
	if e.Op == expr.Field {
		return f[e.Name]
	}

	worst, last := unaffected, unaffected
	for _, arg := range e.Args {
		last = f.ofSQL(arg)
		worst = max(worst, last)
	}

	switch {
	case worst == unaffected, worst == failing, onlyOverflows(e):
		return worst
	case e.Calls("/", "%") && (last != becomesDefault || excludesZero(e.Args[1])):
		return worst
	case e.Calls("NULLIF", "CASE OF"), !expr.OperationCanFail(e):
		return becomesDefault
	case worst == becomesDefault, expr.IsUserCall(e):
		return failing
	}
	return becomesNull
}

// onlyOverflows reports whether the outermost operation of e fails for nothing but large numbers.
func onlyOverflows(e *expr.Expr) bool {
	return e.Calls("+", "-", "*", "ABS", "ROUND") || e.Op == expr.Cast && e.Type.IsNumber() && e.Args[0].Type.IsNumber()
}

// excludesZero reports whether e is NULLIF(x, 0).
func excludesZero(e *expr.Expr) bool {
	e = withoutCasts(e)
	if !e.Calls("NULLIF") {
		return false
	}
	excluded := withoutCasts(e.Args[1])
	return excluded.Op == expr.Literal && excluded.Name == "0"
}

func withoutCasts(e *expr.Expr) *expr.Expr {
	for e.Op == expr.Cast {
		e = e.Args[0]
	}
	return e
}
