package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

const (
	// maxWeight limits Expr.weight.
	maxWeight = 1 << 20
	// maxInherited limits what earlier steps add to Expr.weight. The stored meaning of a column quotes
	// those steps and can double with each, but the compiler replaces a long one by its digest.
	maxInherited = 64 << 10
)

// maxTotalWeight limits the sum of Expr.weight over all expressions of a script and their parts.
const maxTotalWeight = 64 << 20

// resolver finds what the names of an expression read.
type resolver interface {
	// resolve returns the meaning of e if e reads the record, and otherwise nil. It is not nil for
	// a syntax.Column.
	resolve(b *binder, e *syntax.Expr) *Expr
}

// queryNames is the resolver of a query, whose rows may have an order and an event time.
type queryNames interface {
	resolver
	// insideOver returns the names for the parts of a call with OVER, or nil if OVER is not allowed.
	insideOver() resolver
	// isEventTime reports whether e is the event time of the rows.
	isEventTime(e *Expr) bool
}

// outerNames has the tables and columns of a query around a subquery.
type outerNames interface {
	// knows reports whether the syntax.Column e names one of them.
	knows(e *syntax.Expr) bool
}

// binder checks expressions. After an error it returns one with the trait hasError, about which
// nothing more is reported.
type binder struct {
	*syntax.Report
	weight int
	zone   sessionZone
	// around has the columns of the queries that enclose the current subquery.
	around []outerNames
	// suppliesValues is true once an expression has needed a value from supplied.
	suppliesValues bool
}

func (b *binder) fail(at syntax.Pos, format string, args ...any) *Expr {
	b.Errorf(at, format, args...)
	return invalid()
}

func (b *binder) refuse(at syntax.Pos, what, instead string) *Expr {
	b.Unsupported(at, what, instead)
	return invalid()
}

// exhausted reports whether the check has given up.
func (b *binder) exhausted() bool { return b.Full() || b.weight > maxTotalWeight }

// place returns a copy of e with a position, and counts it towards the limits.
func (b *binder) place(at syntax.Pos, e *Expr) *Expr {
	placed := *e
	placed.Pos, placed.weight = at, min(e.weight, len(e.Text)+maxInherited)
	if !b.spend(at, placed.weight) {
		return invalid()
	}
	return &placed
}

// spend counts the weight of one expression, and reports whether the script is within its limits.
func (b *binder) spend(at syntax.Pos, weight int) bool {
	if b.exhausted() {
		return false
	}

	b.weight += weight
	if weight > maxWeight || b.weight > maxTotalWeight {
		b.Errorf(at, "with the views and computed columns written out, the expression exceeds 1MiB, "+
			"or all expressions and their parts 64MiB; split the job at a topic")
		return false
	}
	return true
}

func (b *binder) bind(names resolver, e *syntax.Expr) *Expr {
	if b.exhausted() {
		return invalid()
	}
	bound := names.resolve(b, e)
	switch {
	case bound != nil:
	case e.Kind == syntax.Literal:
		b.warnOfVariable(e)
		bound = newExpr(Literal, e.Text, e.Type)
	case e.Kind == syntax.Cast:
		bound = b.explicitCast(e, b.bind(names, e.Args[0]))
	case e.Kind == syntax.Member:
		bound = b.member(b.bind(names, e.Args[0]), e.Name)
	case e.Function != nil, e.InFrom:
		bound = bindUserCall(b, names, e)
	case e.Site != "":
		bound = bindUnrepeatable(b, names, e)
	case e.Kind == syntax.Call:
		if bound = b.shorthand(names, e); bound == nil {
			bound = b.call(names, e)
		}
	case e.Kind == syntax.Subquery:
		bound = b.refuse(e.Pos, "a subquery in this place", "move it to WHERE, HAVING or a SELECT list")
	default:
		bound = b.fail(e.Pos, "* is valid only in a SELECT list and in COUNT(*)")
	}
	return b.place(e.Pos, bound)
}

// condition returns an expression that is true if e is true, and never null.
func (b *binder) condition(names resolver, e *syntax.Expr, clause string) *Expr {
	bound := b.bind(names, e)
	if k := bound.Type.Kind; k != types.Boolean && k != types.Null && !bound.has(hasError) {
		return b.fail(e.Pos, "%s needs a condition, and this is of type %s", clause, bound.Type)
	}
	return b.apply(e.Pos, "IS TRUE", bound)
}

// perRow refuses an aggregate in e.
func (b *binder) perRow(e *Expr, place string) *Expr {
	if e.has(hasOver) {
		return b.misplacedOver(e.Pos)
	}
	if e.has(hasAggregate) {
		return b.fail(e.Pos, "%s cannot have an aggregate; use HAVING or a subquery", place)
	}
	return e
}

// storable refuses a value that no column can hold.
func (b *binder) storable(e *Expr) *Expr {
	if e.Type.IsInterval() || e.Type.Kind == types.Row {
		return b.refuse(e.Pos, "a column of type "+e.Type.String(), "use numbers or strings")
	}
	return e
}

func (b *binder) explicitCast(e *syntax.Expr, arg *Expr) *Expr {
	switch {
	case arg.has(hasError):
		return arg
	case arg.Type.IsNumber() && e.Type.IsTime():
		return b.fail(e.Pos, "a number cannot be cast to %s; use TO_TIMESTAMP_LTZ(milliseconds, 3)", e.Type)
	case !types.Castable(arg.Type, e.Type):
		return b.fail(e.Pos, "%s cannot be cast to %s", arg.Type, e.Type)
	case e.Text == "TRY_CAST":
		return b.tryCast(e.Pos, arg, e.Type)
	}
	return newExpr(Cast, "CAST", e.Type, b.zone.towards(arg, e.Type))
}

func (b *binder) call(names resolver, e *syntax.Expr) *Expr {
	f := function.Find(e.Text)
	switch {
	case needsOver(e):
		return bindOver(b, names, e)
	case f == nil && function.Missing(e.Text) != "":
		return b.refuse(e.Pos, e.Text, function.Missing(e.Text))
	case f == nil:
		return b.fail(e.Pos, "unknown function %s%s", e.Text, function.Hint(e.Text))
	case e.Listing != nil:
		return listing{b, e}.check(names)
	case f.Aggregate == groupingCall:
		return groupingBits(b, names, e)
	case f.Aggregate == percentileCall:
		return bindPercentile(b, names, e)
	case f.Aggregate != "":
		return b.aggregate(names, e)
	case e.Distinct || e.Filter != nil:
		return b.fail(e.Pos, "%s is not an aggregate, and takes neither DISTINCT nor FILTER", e.Text)
	}
	args := make([]*Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = b.bind(names, arg)
	}
	return b.inZone(b.apply(e.Pos, e.Text, args...))
}

// apply checks the call of a known function, and converts the arguments.
func (b *binder) apply(at syntax.Pos, name string, args ...*Expr) *Expr {
	wanted := make([]function.Arg, len(args))
	for i, arg := range args {
		if arg.has(hasError) {
			return invalid()
		}
		wanted[i].Type = arg.Type
		if arg.Op == Literal {
			wanted[i].Literal, wanted[i].Text = true, arg.Name
		}
	}
	f := function.Find(name)
	result, err := f.Resolve(wanted)
	if err != nil {
		return b.fail(at, "%v", err)
	}
	converted := slices.Clone(args)
	for i, arg := range args {
		to := wanted[i].Type
		arg = b.zone.towards(arg, to)
		// All integers have one representation, and so have all timestamps.
		converted[i] = arg
		if !(arg.Type.IsInteger() && to.IsInteger() || arg.Type.IsTimestamp() && to.IsTimestamp()) {
			converted[i] = cast(arg, to)
		}
	}
	e := newExpr(Call, f.Name, result, converted...)
	e.Pos = at
	return e
}

// aggregate returns a call of the aggregate's function in a pipeline file. FILTER becomes a CASE,
// because aggregates skip nulls.
func (b *binder) aggregate(names resolver, e *syntax.Expr) *Expr {
	if len(e.Args) != 1 {
		return b.fail(e.Pos, "%s takes one argument", e.Text)
	}
	name, arg := function.Find(e.Text).Aggregate, intLiteral(1)
	if !countsAllRows(e) {
		arg = b.bind(names, e.Args[0])
	}
	if e.Filter != nil {
		arg = b.apply(e.Pos, "CASE", b.condition(names, e.Filter, "FILTER"), arg, null())
	}
	call := b.apply(e.Pos, e.Text, b.perRow(arg, "an aggregate"))
	if call.has(hasError) {
		return call
	}
	if e.Distinct {
		return distinctCall(b, call, func(name string, t types.Type, args ...*Expr) *Expr {
			return b.place(e.Pos, newExpr(aggregateCall, name, t, args...))
		})
	}
	return newExpr(aggregateCall, name, call.Type, call.Args...)
}

// countsAllRows reports whether a call with one argument is COUNT(*).
func countsAllRows(e *syntax.Expr) bool {
	return e.Text == "COUNT" && !e.Distinct && e.Args[0].Kind == syntax.Star && e.Args[0].Table.Text == ""
}
