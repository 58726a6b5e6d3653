package analysis

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// A call of a user's function may go to a service, so it cannot run inside an expression. It is
// hoisted: an earlier step makes the call and puts the result into a field, which the expression
// then reads. This file finds those calls, and lets equal ones share a result.

// maxCalls limits the calls of functions whose results one record holds.
const maxCalls = 100

// HoistedCall is a call of a function that a step of its own makes.
type HoistedCall struct {
	Function string
	// Field gets the result.
	Field string
	// Arguments computes the ROW of the arguments. It evaluates to SQL NULL for a record for which
	// the original expression would not reach the call.
	Arguments *expr.Expr
	// Repeats is the Field of an earlier, equal call, if this one must be made again, as in SELECT
	// token(), token(). Otherwise it is empty.
	Repeats string

	// site is the position in the script of a call that needs a result of its own, and that uses
	// this result; see expr.Site. It is empty if no such call uses it yet.
	site string
	call *expr.Expr
	// conditions must all be true for a record, or the call is not made for it.
	conditions []*expr.Expr
}

// Hoister replaces the calls of functions in the expressions over one stream by fields. For
//
//	CASE WHEN n > 0 THEN f(10 / n) END
//
// it notes a call with the condition n > 0, so the function gets only the rows that it would get if
// the expression called it.
type Hoister struct {
	// Calls lists the hoisted calls, each after those whose results it reads. The caller starts it
	// with the calls that steps upstream have made already, and Rewrite appends the new ones.
	Calls []HoistedCall
	// FieldOf returns the field of the stream that an expression reads under a name, or "" if it
	// reads something else, such as the other side of a join. Prefix is put before the field of a
	// result where an expression reads it. It is "left." or "right." in the condition of a join,
	// and otherwise empty.
	FieldOf func(name string) string
	Prefix  string
	// Unconditional makes Rewrite hoist only the calls that every record reaches. The caller sets
	// it for a first pass. The second pass hoists the calls under a condition, which can then reuse
	// the results of equal calls from the first.
	Unconditional bool
	// Separates gives each expr.Site a result of its own. Otherwise equal calls share one.
	Separates bool
}

// Full reports whether Calls has reached maxCalls. Rewrite then leaves further calls in place.
func (h *Hoister) Full() bool { return len(h.Calls) >= maxCalls }

// Rewrite returns e with each call of a user's function replaced by the field that holds its
// result. A call stays in place if its arguments cannot be computed from the fields of the stream.
func (h *Hoister) Rewrite(e *expr.Expr) *expr.Expr { return h.rewrite(e, nil) }

// rewrite replaces the calls of user functions in e by fields that hold their results. conditions
// are those under which the evaluation reaches e, such as the WHEN of an enclosing CASE.
func (h *Hoister) rewrite(e *expr.Expr, conditions []*expr.Expr) *expr.Expr {
	switch {
	case !e.CallsFunction(), h.Full(), h.Unconditional && len(conditions) > 0:
		return e
	case e.Calls("IS TRUE") && e.Args[0].Calls("AND"):
		return h.conjunction(expr.OperandsOfAnd(e), conditions)
	}

	args := slices.Clone(e.Args)
	for i, arg := range args {
		if arg.CallsFunction() && !h.Full() {
			args[i] = h.rewrite(arg, slices.Concat(conditions, reachedIf(e, args[:i])))
		}
	}

	e = expr.New(e.Op, e.Name, e.Type, args...)
	// The arguments of a user call are the name of the function and the ROW of its parameters.
	if expr.IsUserCall(e) && h.canCompute(e.Args[1]) {
		return expr.New(expr.Field, h.Prefix+h.resultOf(e, conditions), e.Type)
	}
	return e
}

// conjunction rewrites a condition such as WHERE, which ends at the first operand that is not true.
func (h *Hoister) conjunction(operands, conditions []*expr.Expr) *expr.Expr {
	for i, operand := range operands {
		operands[i] = h.rewrite(operand, slices.Concat(conditions, operands[:i]))
	}
	return likeWhere(operands)
}

// likeWhere returns (a AND b ...) IS TRUE for the conditions. As in WHERE, that form evaluates no
// condition after one that is false or null.
func likeWhere(conditions []*expr.Expr) *expr.Expr {
	all := conditions[0]
	for _, e := range conditions[1:] {
		all = predicate("AND", all, e)
	}
	return predicate("IS TRUE", all)
}

func predicate(name string, args ...*expr.Expr) *expr.Expr {
	return expr.New(expr.Call, name, types.Of(types.Boolean), args...)
}

// reachedIf returns the conditions under which e computes the argument that follows earlier.
//
// The arguments of CASE and IF alternate between a WHEN and its THEN. CASE OF has its operand
// before those, and each WHEN is a value to compare with it. A THEN is reached if its own WHEN is
// true and no earlier one is. OR, AND and COALESCE stop at the first argument that decides the
// result.
func reachedIf(e *expr.Expr, earlier []*expr.Expr) (conditions []*expr.Expr) {
	for i, arg := range earlier {
		isWhen := e.Calls("CASE", "IF") && i%2 == 0
		if e.Calls("CASE OF") && i%2 == 1 {
			arg, isWhen = predicate("=", earlier[0], arg), true
		}

		switch {
		case isWhen && i == len(earlier)-1:
			conditions = append(conditions, arg)
		case isWhen, e.Calls("OR"):
			conditions = append(conditions, predicate("NOT", predicate("IS TRUE", arg)))
		case e.Calls("AND"):
			conditions = append(conditions, predicate("NOT", predicate("IS FALSE", arg)))
		case e.Calls("COALESCE"):
			conditions = append(conditions, predicate("IS NULL", arg))
		}
	}
	return conditions
}

// canCompute reports whether an earlier step can compute e: e reads only fields of the stream, and
// has no call of a user's function left in it.
func (h *Hoister) canCompute(e *expr.Expr) bool {
	return !e.Contains(func(part *expr.Expr) bool {
		return expr.IsUserCall(part) || part.Op == expr.Field && h.FieldOf(part.Name) == ""
	})
}

// overStream returns e with the names that its fields have in the stream.
func (h *Hoister) overStream(e *expr.Expr) *expr.Expr {
	return e.ReplaceReads(func(read *expr.Expr) string {
		if read.Op != expr.Field {
			return ""
		}
		return h.FieldOf(read.Name)
	})
}

// resultOf returns the field with the result of a call, and adds the call to h.Calls unless it can
// share the result of an earlier one.
func (h *Hoister) resultOf(call *expr.Expr, conditions []*expr.Expr) string {
	c := HoistedCall{Function: call.Args[0].Name, call: h.overStream(call), site: expr.Site(call)}
	// A value that the operator supplies, such as the seed of RAND(), is computed for every record.
	// That cannot fail, and expressions under different conditions must read the same value.
	if expr.IsSupplied(call) {
		conditions = nil
	}
	for _, e := range conditions {
		// Drop a condition that the earlier step cannot compute, or that reads the clock. The
		// latter could be false in that step and true in the expression, which would then find no
		// result. Without the condition, the call is made for more records.
		if h.canCompute(e) && !e.Contains(expr.IsClock) {
			c.conditions = append(c.conditions, expr.OperandsOfAnd(h.overStream(e))...)
		}
	}

	if earlier := h.shared(c); earlier != nil {
		earlier.site = cmp.Or(earlier.site, c.site)
		return earlier.Field
	}

	c.Arguments = c.call.Args[1]
	if c.conditions != nil {
		b := &bind.Binder{Report: &syntax.Report{}}
		c.Arguments = b.Apply(0, "CASE", likeWhere(c.conditions), c.Arguments, expr.Null())
	}
	c.Field, c.Repeats = h.fieldFor(c)
	h.Calls = append(h.Calls, c)
	return c.Field
}

// shared returns the earlier call whose result c may read, or nil. If c has no site, any earlier
// call that covers c will do. If c has a site, an earlier call with the same site is preferred.
// Otherwise c may use one that has no site yet or, if Separates is false, one with another site.
func (h *Hoister) shared(c HoistedCall) (found *HoistedCall) {
	for i := range h.Calls {
		switch earlier := &h.Calls[i]; {
		case !earlier.covers(c):
		case c.site == "", c.site == earlier.site:
			return earlier
		case earlier.site == "", !h.Separates:
			found = cmp.Or(found, earlier)
		}
	}
	return found
}

// covers reports whether c and other are equal calls, and c is made for every record for which
// other is made.
func (c HoistedCall) covers(other HoistedCall) bool {
	return expr.SameText(c.call, other.call) && len(unmet(c.conditions, other.conditions)) == 0
}

// fieldFor returns Field and Repeats of a new call. The first of several equal calls is named by
// its function and a hash of its arguments. Each repeat has that name with a number from 2 on.
// Checkpoints store the fields, so an edit that adds a repeat must rename no other call.
func (h *Hoister) fieldFor(c HoistedCall) (field, repeats string) {
	c = h.overFirstResults(c)
	first := slices.IndexFunc(h.Calls, func(earlier HoistedCall) bool {
		return earlier.Repeats == "" && h.overFirstResults(earlier).covers(c)
	})
	if first < 0 {
		name := strings.ToLower(strings.ReplaceAll(c.Function, "-", "_"))
		return name + "_" + expr.ShortHash(c.Function+c.Arguments.Text), ""
	}

	repeats = h.Calls[first].Field
	number := 2
	for _, earlier := range h.Calls {
		if earlier.Repeats == repeats {
			number++
		}
	}
	return stepname.RepeatedResult(repeats, number), repeats
}

// overFirstResults returns c as it would be if all equal calls shared one result.
func (h *Hoister) overFirstResults(c HoistedCall) HoistedCall {
	first := func(read *expr.Expr) string {
		if i := slices.IndexFunc(h.Calls, func(other HoistedCall) bool { return other.Field == read.Name }); i >= 0 {
			return h.Calls[i].Repeats
		}
		return ""
	}

	c.call = c.call.ReplaceReads(first)
	c.Arguments = c.Arguments.ReplaceReads(first)
	c.conditions = slices.Clone(c.conditions)
	for i, e := range c.conditions {
		c.conditions[i] = e.ReplaceReads(first)
	}
	return c
}

// RepeatsLast reorders calls so that the repeats come last, or just before the first other call
// that reads one of them. Each call adds a field to the records. In this order, an edit that adds a
// repeat does not change the records that the other calls receive.
func RepeatsLast(calls []HoistedCall) (sorted []HoistedCall) {
	var repeats []HoistedCall
	for _, c := range calls {
		isRead := func(repeat HoistedCall) bool { return expr.ReadsField(c.Arguments, repeat.Field) }
		if c.Repeats != "" {
			repeats = append(repeats, c)
			continue
		}
		if slices.ContainsFunc(repeats, isRead) {
			sorted = append(sorted, repeats...)
			repeats = nil
		}
		sorted = append(sorted, c)
	}
	return append(sorted, repeats...)
}

// unmet returns the conditions that are not among the known ones.
func unmet(conditions, known []*expr.Expr) []*expr.Expr {
	return slices.DeleteFunc(slices.Clone(conditions), func(e *expr.Expr) bool {
		return slices.ContainsFunc(known, func(other *expr.Expr) bool { return expr.SameText(e, other) })
	})
}

// Behind returns c as it is downstream of a filter, without the conditions that the filter ensures.
func (c HoistedCall) Behind(filter *expr.Expr) HoistedCall {
	c.conditions = unmet(c.conditions, expr.OperandsOfAnd(filter))
	return c
}
