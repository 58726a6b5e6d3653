package sqleval

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/row"
)

// In total > '1,000', the constant is converted for each record, so each record would get the blame.
// This file finds such constants before the job runs. How strict it is depends on their origin:
//
//	a variable  Any failure counts, unless other constants rule out that it is reached.
//	the script  Only a failed conversion counts, and not in a branch that a record selects, as in
//	            CASE WHEN n < 0 THEN CAST('negative' AS INT) END.

// CheckConstants returns an error for a constant in e that cannot be converted, or that is no valid
// pattern or format. The error does not show the value of a variable.
func CheckConstants(e *expr.Expr, variables envref.Variables) *syntax.Error {
	return constantCheck{variables: variables}.visit(e)
}

// NeverTrue reports whether constants alone make the condition e false or null.
func NeverTrue(e *expr.Expr) bool {
	v, known := decide(e)
	return known && !isTrue(v)
}

// constantCheck describes the place of a part within the whole expression.
type constantCheck struct {
	variables envref.Variables
	// inBranch is true if it depends on the record whether the part is computed.
	inBranch bool
	// takesNull is true if an enclosing call, such as COALESCE, is there to handle a null.
	takesNull bool
	// compared is true within the comparison of a constant with a value of the record.
	compared bool
}

// visit checks the arguments of e that can be reached, and then e itself.
func (c constantCheck) visit(e *expr.Expr) *syntax.Error {
	inner := c
	inner.takesNull = c.takesNull && !isCall(e, "IS TRUE") || isCall(e, "COALESCE", "IS NULL")
	inner.compared = c.compared || !e.Constant() && (expr.IsComparison(e) || e.Calls("IN", "BETWEEN"))
	for i, reach := range reachOfArguments(e) {
		if reach == never {
			continue
		}
		argument := inner
		argument.inBranch = c.inBranch || reach == sometimes
		if isCall(e, "COALESCE") && i == len(e.Args)-1 {
			argument.takesNull = c.takesNull
		}
		if err := argument.visit(e.Args[i]); err != nil {
			return err
		}
	}

	switch {
	case e.Op != expr.Cast && e.Op != expr.Call:
		return nil
	case e.ComparesTextWithNumber():
		return c.checkNumbers(e)
	case e.Constant():
		return c.checkValue(e)
	}
	return c.checkArguments(e)
}

// checkNumbers checks the constant strings that e compares with a number.
func (c constantCheck) checkNumbers(e *expr.Expr) *syntax.Error {
	for _, arg := range e.Args {
		if text, known := constantText(arg); known {
			if _, err := exactNumber(text); err != nil {
				return c.refuse(arg, "cannot be read as a number", err)
			}
		}
	}
	return nil
}

// checkValue computes the constant e.
func (c constantCheck) checkValue(e *expr.Expr) *syntax.Error {
	givesNull := e.Calls("TO_TIMESTAMP", "TO_TIMESTAMP_LTZ", "TO_DATE", "CONVERT_TZ")
	converts := givesNull || e.Op == expr.Cast || e.Calls("FROM_LOCAL", "UNIX_TIMESTAMP", "PARSE_JSON")
	isVariable := len(c.variablesIn(e)) > 0
	if !converts && !isVariable {
		return nil
	}

	problem := "is not valid for " + e.Name
	if e.Op == expr.Cast || e.Calls("FROM_LOCAL") {
		problem = "cannot be read as " + e.Type.String()
	}
	lacksValue := func(arg *expr.Expr) bool {
		v, err := valueOfConstant(arg)
		return err != nil || v.IsNull()
	}
	switch v, err := valueOfConstant(e); {
	case err != nil:
		return c.refuse(e, problem, err)
	case v.IsNull() && givesNull && !c.takesNull && (isVariable || c.compared) && !slices.ContainsFunc(e.Args, lacksValue):
		return c.refuse(e, problem, fmt.Errorf("%s gives null for it, so the comparison is never true", e.Name))
	}
	return nil
}

// checkArguments builds the call e with each constant string as a literal in turn. A function checks
// a literal pattern when it is built, and any other pattern for each record.
func (c constantCheck) checkArguments(e *expr.Expr) *syntax.Error {
	if e.Op != expr.Call || strings.HasPrefix(e.Name, "TRY_") || isCall(e, keyedHash, "SELECTED_VALUES") {
		return nil
	}
	for i, arg := range e.Args {
		// Compile reports a mistake in a literal of the script.
		if !arg.Constant() || arg.Op == expr.Literal && len(c.variablesIn(arg)) == 0 {
			continue
		}
		if text, known := constantText(arg); known {
			if err := buildWith(e, i, string(text.Text())); err != nil {
				return c.refuse(arg, "is not valid for "+e.Name, err)
			}
		}
	}
	return nil
}

// buildWith returns the error of building the call e with a literal as its argument i.
func buildWith(e *expr.Expr, i int, text string) error {
	call := *e
	call.Args = slices.Clone(e.Args)
	call.Args[i] = expr.StringLiteral(text)
	_, err := builderOf(&call)(&call, slices.Repeat([]Eval{fixed(null).eval}, len(e.Args)))
	return err
}

// refuse returns the error for the constant e, or nil if a sound script may have it. The message
// has problem for a variable, because cause may quote its value.
func (c constantCheck) refuse(e *expr.Expr, problem string, cause error) *syntax.Error {
	if names := c.variablesIn(e); len(names) > 0 {
		return syntax.Errorf(e.Pos, "the value of the environment variable %s %s; correct it",
			strings.Join(names, " or "), problem)
	}
	if c.inBranch {
		return nil
	}
	return syntax.Errorf(e.Pos, "a constant is not valid: %v", cause)
}

// variablesIn returns the sorted names of the variables that the literals in e may come from.
func (c constantCheck) variablesIn(e *expr.Expr) (names []string) {
	if len(c.variables) == 0 {
		return nil
	}
	e.Walk(func(part *expr.Expr) {
		if part.Op == expr.Literal && part.Type.Kind == types.String {
			names = append(names, c.variables.Behind(part.Name)...)
		}
	})
	slices.Sort(names)
	return slices.Compact(names)
}

// valueOfConstant computes e, which must read nothing of the record.
func valueOfConstant(e *expr.Expr) (row.Value, error) {
	eval, invalid := Compile(e, nil)
	if invalid != nil {
		return null, invalid
	}
	return eval(&Frame{})
}

// constantText returns the value of e if that is a constant string, and not null.
func constantText(e *expr.Expr) (text row.Value, known bool) {
	if e.Type.Kind != types.String {
		return null, false
	}
	text, known = decide(e)
	return text, known && !text.IsNull()
}
