package bind

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// maxTotalWeight limits the sum of Expr.Weight over all expressions of a script and their parts.
const maxTotalWeight = 64 << 20

// Resolver finds what the names of an expression read.
type Resolver interface {
	// Resolve returns the meaning of e if e reads the record, and otherwise nil. For a
	// syntax.Column it must never return nil, because Bind has no other way to check a column.
	Resolve(b *Binder, e *syntax.Expr) *expr.Expr
}

// QueryNames is the resolver of a query, whose rows may have an order and an event time.
type QueryNames interface {
	Resolver
	// InsideOver returns the names for the parts of a call with OVER, or nil if OVER is not allowed.
	InsideOver() Resolver
	// IsEventTime reports whether e is the event time of the rows.
	IsEventTime(e *expr.Expr) bool
}

// OuterNames has the tables and columns of a query around a subquery.
type OuterNames interface {
	// Knows reports whether the syntax.Column e names one of them.
	Knows(e *syntax.Expr) bool
}

// Binder checks expressions. After an error, its methods return an invalid expression, which has
// the trait expr.HasError. Expressions that contain it report no further errors.
type Binder struct {
	*syntax.Report
	// Weight is the sum of expr.Expr.Weight over the expressions checked so far. The weight of an
	// expression is about the length of its text with all views written out.
	Weight int
	// Zone is the session's time zone.
	Zone expr.Zone
	// Around has the columns of the queries that enclose the current subquery.
	Around []OuterNames
	// SuppliesValues is true once an expression has needed a value that an operator supplies, such as
	// the seed of RAND(); see expr.IsSupplied.
	SuppliesValues bool
	// Variables are those that env() has read.
	Variables envref.Variables
	// Digits decides whether timestamps keep their digits below a millisecond. It is nil outside a
	// script, where a cast has the very type that it states.
	Digits *syntax.Digits
	// replacing counts the calls of REPLACE and REGEXP_REPLACE around the current expression.
	replacing int
}

// Fail reports an error, and returns an invalid expression.
func (b *Binder) Fail(at syntax.Pos, format string, args ...any) *expr.Expr {
	b.Errorf(at, format, args...)
	return expr.Invalid()
}

// Refuse reports an unsupported construct with its alternative, and returns an invalid expression.
func (b *Binder) Refuse(at syntax.Pos, what, instead string) *expr.Expr {
	b.Unsupported(at, what, instead)
	return expr.Invalid()
}

// Exhausted reports whether the check has given up, because it has reported the maximum number of
// errors, or the script's expressions are too large.
func (b *Binder) Exhausted() bool { return b.Full() || b.Weight > maxTotalWeight }

// Place returns a copy of e with a position, and counts its weight towards the limits. The weight
// that e inherits from earlier steps is capped at expr.MaxInherited, because the compiler replaces
// a longer text by its digest.
func (b *Binder) Place(at syntax.Pos, e *expr.Expr) *expr.Expr {
	placed := *e
	placed.Pos, placed.Weight = at, min(e.Weight, len(e.Text)+expr.MaxInherited)
	if !b.Spend(at, placed.Weight) {
		return expr.Invalid()
	}
	return &placed
}

// Spend counts the weight of one expression, and reports whether the script is within its limits.
func (b *Binder) Spend(at syntax.Pos, weight int) bool {
	if b.Exhausted() {
		return false
	}

	b.Weight += weight
	if weight > expr.MaxWeight || b.Weight > maxTotalWeight {
		b.Errorf(at, "with the views and computed columns written out, the expression exceeds 1MiB, "+
			"or all expressions and their parts 64MiB; split the job at a topic")
		return false
	}
	return true
}

// Bind resolves the names in e and checks its types. The result is never nil.
func (b *Binder) Bind(names Resolver, e *syntax.Expr) *expr.Expr {
	if b.Exhausted() {
		return expr.Invalid()
	}
	bound := names.Resolve(b, e)
	switch {
	case bound != nil:
	case e.Kind == syntax.Literal:
		b.checkReference(e)
		bound = expr.New(expr.Literal, e.Text, e.Type)
	case e.Kind == syntax.Cast:
		bound = b.explicitCast(e, b.Bind(names, e.Args[0]))
	case e.Kind == syntax.Member:
		bound = b.Member(b.Bind(names, e.Args[0]), e.Name)
	// A call of a function that the script declares, or any call inside TABLE(...).
	case e.Function != nil, e.InFrom:
		bound = bindUserCall(b, names, e)
	// Only a call such as RAND() or UUID() has a Site, which is a label that tells it from other
	// calls of the same function.
	case e.Site != "":
		bound = bindUnrepeatable(b, names, e)
	case e.Kind == syntax.Call:
		warnOfNullComparison(b, e)
		warnOfGroupReference(b, e)
		if fillsTemplate(e) {
			b.replacing++
			defer func() { b.replacing-- }()
		}
		if bound = b.shorthand(names, e); bound == nil {
			bound = withTruncation(e, b.call(names, e))
		}
	case e.Kind == syntax.ArrayQuery:
		bound = bindArrayQuery(b, names, e)
	case e.Kind == syntax.Subquery:
		bound = b.Refuse(e.Pos, "a subquery in this place", "move it to WHERE, HAVING or a SELECT list")
	default:
		bound = b.Fail(e.Pos, "* is valid only in a SELECT list and in COUNT(*)")
	}
	return b.Place(e.Pos, bound)
}

// Condition returns an expression that is true if e is true, and never null. It accepts a BOOLEAN
// or an untyped NULL. clause names the place for the error message, such as WHERE.
func (b *Binder) Condition(names Resolver, e *syntax.Expr, clause string) *expr.Expr {
	bound := b.Bind(names, e)
	if k := bound.Type.Kind; k != types.Boolean && k != types.Null && !bound.Has(expr.HasError) {
		return b.Fail(e.Pos, "%s needs a condition, and this is of type %s", clause, bound.Type)
	}
	return b.Apply(e.Pos, "IS TRUE", bound)
}

// PerRow returns e, or reports an error if e has an aggregate or a call with OVER. place names the
// part of the query that is computed from a single row.
func (b *Binder) PerRow(e *expr.Expr, place string) *expr.Expr {
	if e.Has(expr.HasOver) {
		return b.MisplacedOver(e.Pos)
	}
	if e.Has(expr.HasAggregate) {
		return b.Fail(e.Pos, "%s cannot have an aggregate; use HAVING or a subquery", place)
	}
	return e
}

// Storable refuses a value that no column can hold.
func (b *Binder) Storable(e *expr.Expr) *expr.Expr {
	if e.Type.Kind == types.Row {
		return b.Refuse(e.Pos, "a column of type "+e.Type.String(), "use numbers or strings")
	}
	return e
}

// explicitCast checks the cast e, whose checked operand is arg, and applies the session's zone. e
// may also spell out a conversion that an earlier check has added; see package implied.
func (b *Binder) explicitCast(e *syntax.Expr, arg *expr.Expr) *expr.Expr {
	WarnOfLostFraction(b, arg, e.Type)
	// In a script, a timestamp is held as milliseconds, which is faster, if the operand cannot have
	// finer digits.
	if b.Digits != nil {
		e = new(*e)
		e.Type = e.Type.Holding(arg.Type)
	}

	switch {
	case arg.Has(expr.HasError):
		return arg
	case arg.Type.IsNumber() && e.Type.IsTime():
		return b.Fail(e.Pos, "a number cannot be cast to %s; use TO_TIMESTAMP_LTZ(milliseconds, 3)", e.Type)
	case arg.Type.Kind == types.Variant && !e.Type.IsJSON(), e.Type.Kind == types.Variant && arg.Type.IsTemporal():
		return b.Fail(e.Pos, "%s cannot be cast to %s, because JSON has no such values; cast it to STRING first",
			arg.Type, e.Type)
	case !types.Castable(arg.Type, e.Type):
		return b.Fail(e.Pos, "%s cannot be cast to %s", arg.Type, e.Type)
	case b.Zone != "" && formatsNestedInstant(arg.Type, e.Type):
		return b.Refuse(e.Pos, "casting "+arg.Type.String()+" to STRING in a time zone", "cast its times one by one")
	case e.Text == "TRY_CAST":
		return b.tryCast(e.Pos, arg, e.Type)
	// e spells out an implied cast from a string to a time, such as IMPLIED_CAST. That gives null
	// for an invalid text, so it must not become an ordinary CAST, which would fail.
	case implied.Explicit(e.Text) != e.Text && readsAsTime(arg, e.Type):
		converted := b.impliedCast(e.Text, arg, e.Type)
		if converted.Op == expr.Cast {
			return converted
		}
		arg = converted
	}
	return expr.New(expr.Cast, "CAST", e.Type, b.Zone.Towards(arg, e.Type))
}

// call checks the call of a built-in function. It passes window functions and each kind of
// aggregate on to their own checks, and applies the session's zone to a scalar function.
func (b *Binder) call(names Resolver, e *syntax.Expr) *expr.Expr {
	f := function.Find(e.Text)
	switch {
	case f == nil && function.Missing(e.Text) != "":
		return b.Refuse(e.Pos, e.Text, function.Missing(e.Text))
	case needsOver(e):
		return bindOver(b, names, e)
	case f == nil:
		return b.Fail(e.Pos, "unknown function %s%s", e.Text, function.Hint(e.Text))
	case e.Listing != nil:
		return aggregateCall{Binder: b, call: e}.list(names)
	case f.Aggregate == GroupingCall:
		return groupingBits(b, names, e)
	case IsPercentile(f.Aggregate):
		return bindPercentile(b, names, e)
	case slices.Contains(derivedAggregates, e.Text):
		return aggregateCall{Binder: b, call: e}.derived(names)
	case f.Aggregate != "":
		return b.aggregate(names, e)
	case e.Distinct || e.Filter != nil:
		return b.Fail(e.Pos, "%s is not an aggregate, and takes neither DISTINCT nor FILTER", e.Text)
	}
	args := make([]*expr.Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = b.Bind(names, arg)
	}
	warnOfTruncatedArguments(b, e, args)
	warnOfQuotedJSON(b, e, args)
	return b.inZone(withNaNRule(e, b.Apply(e.Pos, e.Text, args...)))
}

// Apply returns the call of a known function with arguments that are checked already. The
// function's type rule gives the type of the result and the type that each argument must have, and
// Apply adds the casts to those. If an argument is invalid, so is the result, without a further
// error.
func (b *Binder) Apply(at syntax.Pos, name string, args ...*expr.Expr) *expr.Expr {
	wanted := make([]function.Arg, len(args))
	for i, arg := range args {
		if arg.Has(expr.HasError) {
			return expr.Invalid()
		}
		wanted[i].Type = arg.Type
		if arg.Op == expr.Literal {
			wanted[i].Literal, wanted[i].Text = true, arg.Name
		}
	}
	f := function.Find(name)
	result, err := f.Resolve(wanted)
	if err != nil {
		return b.applyToDoubles(at, name, args, err)
	}
	// A string that is read as a timestamp must not be cut to milliseconds only because another
	// argument is held that way. Start again with that argument at its declared precision.
	if finer := b.withDeclaredDigits(args, wanted); finer != nil {
		return b.Apply(at, name, finer...)
	}
	converted := slices.Clone(args)
	for i, arg := range args {
		to := wanted[i].Type
		// The cast to a common type could change whether two nested values are equal.
		if arg.Type.IsNested() && comparesArgument(f.Name, i, len(args)) && b.distorts(arg.Type, to) {
			return b.Refuse(at, "comparing "+arg.Type.String()+" as "+to.String(), "give the members one type with CAST")
		}
		// The function reads this string as a time, as in ts = '2026-01-31'. ReadsTimes names the
		// cast for that.
		if f.ReadsTimes != "" && readsAsTime(arg, to) {
			converted[i] = b.impliedCast(f.ReadsTimes, arg, to)
			continue
		}

		arg = b.Zone.Towards(arg, to)
		converted[i] = arg
		if !heldAlike(arg.Type, to) {
			converted[i] = expr.CastTo(arg, to)
		}
	}
	// This function computes a subquery over an array. Its result type depends on expressions that
	// are quoted in its arguments, so the type rule cannot give it.
	if f.Name == function.SelectedValues {
		return selectedValues(b, at, converted)
	}
	e := expr.New(expr.Call, f.Name, result, converted...)
	e.Pos = at
	return e
}

// heldAlike reports whether two types of integers or of timestamps have the same representation at
// run time, so that no cast is needed. A Fine timestamp, which has digits below a millisecond, is
// held differently from the others.
func heldAlike(a, b types.Type) bool {
	return a.IsInteger() && b.IsInteger() || a.IsTimestamp() && b.IsTimestamp() && a.Fine == b.Fine
}
