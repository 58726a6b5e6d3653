package bind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// OverName is the Name of a call with OVER, until package ranks replaces the call by a field. Its
// function, PARTITION BY and ORDER BY are all ordinary Args. The rewriting of expressions after a
// GROUP BY, which visits Args, thus reaches them too.
const OverName = "OVER"

// The indexes of those Args.
const (
	// OverFunction is a call of the verb's function.
	OverFunction = iota
	OverPartition
	OverTime
	// OverUnit is the literal ROWS or RANGE. OverPreceding is OverCall.Preceding.
	OverUnit
	OverPreceding
)

// Unbounded is the OverCall.Preceding of a frame without a start.
const Unbounded = -1

// maxPreceding limits the rows of a frame and the offset of LAG and LEAD, as the verb does.
const maxPreceding = 999_999_999

// The functions that need OVER.
var (
	overRanks      = []string{"ROW_NUMBER", "RANK", "DENSE_RANK"}
	overNeighbours = []string{"LAG", "LEAD"}
)

// RunningAggregates are the aggregates of OVER and MATCH_RECOGNIZE.
var RunningAggregates = []string{
	"COUNT", "SUM", "AVG", "MIN", "MAX", "FIRST_VALUE", "LAST_VALUE",
	"STDDEV", "STDDEV_SAMP", "STDDEV_POP", "VARIANCE", "VAR_SAMP", "VAR_POP",
}

// overBinder checks one call with OVER.
type overBinder struct {
	*Binder
	// names does not allow a further OVER.
	names Resolver
	e     *syntax.Expr
	// partition and time are the checked PARTITION BY and ORDER BY. unit is ROWS or RANGE.
	// preceding is the distance to the start of the frame, in rows or in milliseconds, or
	// Unbounded.
	partition []*expr.Expr
	time      *expr.Expr
	unit      string
	preceding int64
	// following counts the rows of the frame after the current one.
	following int64
}

// needsOver reports whether e calls a window function.
func needsOver(e *syntax.Expr) bool {
	return e.Frame != nil || slices.Contains(overRanks, e.Text) || slices.Contains(overNeighbours, e.Text)
}

// bindOver checks a call for which needsOver is true.
func bindOver(b *Binder, names Resolver, e *syntax.Expr) *expr.Expr {
	s, inQuery := names.(QueryNames)
	switch f := e.Frame; {
	case f == nil:
		return b.Fail(e.Pos, "%s needs OVER (PARTITION BY ... ORDER BY time)", e.Text)
	// The clause allows no OVER, or the call names a window that the parser has not filled in from
	// a WINDOW clause.
	case !inQuery || s.InsideOver() == nil || f.Base.Text != "":
		return b.MisplacedOver(e.Pos)
	case len(f.By) != 1 || f.By[0].Descending:
		return b.RefuseOverOrder(e.Pos, e.Text)
	case f.IgnoreNulls && !slices.Contains(RunningAggregates, e.Text):
		return b.Refuse(e.Pos, e.Text+" with IGNORE NULLS", "use LAST_VALUE, which skips nulls")
	case f.RespectNulls && slices.Contains(RunningAggregates, e.Text):
		return b.Refuse(e.Pos, e.Text+" with RESPECT NULLS", "replace the nulls with COALESCE")
	}
	o := overBinder{Binder: b, names: s.InsideOver(), e: e, unit: "ROWS", preceding: Unbounded}
	for _, part := range e.Frame.Partition {
		o.partition = append(o.partition, o.value(part))
	}
	o.time = o.value(e.Frame.By[0].Expr)
	return o.function()
}

// MisplacedOver reports OVER in a clause that cannot have it.
func (b *Binder) MisplacedOver(at syntax.Pos) *expr.Expr {
	return b.Fail(at,
		"OVER is valid only in a SELECT list and in QUALIFY, outside aggregates and other OVER; use a subquery")
}

// RefuseOverOrder refuses a function whose ORDER BY is not the time.
func (b *Binder) RefuseOverOrder(at syntax.Pos, name string) *expr.Expr {
	instead := "ORDER BY one column with a WATERMARK, window_time or PROCTIME(), ascending"
	if slices.Contains(overRanks, name) {
		instead += "; for a top-N, " + UseLimit
	} else if !slices.Contains(overNeighbours, name) {
		instead += "; in any order, an aggregate other than FIRST_VALUE and LAST_VALUE takes a RANGE"
	}
	return b.Refuse(at, "OVER in another order than that of time", instead)
}

func (o *overBinder) value(e *syntax.Expr) *expr.Expr { return o.Storable(o.Bind(o.names, e)) }

// function checks the function before OVER, once the partition and the time are set. It is an
// aggregate, LAG or LEAD, or a rank. Only the aggregates use the frame.
func (o *overBinder) function() *expr.Expr {
	switch e, known := o.e, slices.Concat(RunningAggregates, derivedAggregates, overNeighbours, overRanks); {
	case slices.Contains(RunningAggregates, e.Text):
		return o.aggregate()
	case e.Listing != nil:
		o.frame()
		return aggregateCall{Binder: o.Binder, call: e, window: o}.list(o.names)
	case slices.Contains(derivedAggregates, e.Text):
		o.frame()
		return aggregateCall{Binder: o.Binder, call: e, window: o}.derived(o.names)
	case !slices.Contains(known, e.Text):
		return o.Refuse(e.Pos, e.Text+" with OVER", "use a list such as LISTAGG, or one of "+strings.Join(known, ", "))
	case e.Distinct || e.Filter != nil:
		return o.Fail(e.Pos, "%s is not an aggregate, and takes neither DISTINCT nor FILTER", e.Text)
	case slices.Contains(overNeighbours, e.Text):
		return o.neighbour()
	case e.Args != nil:
		return o.Fail(e.Pos, "%s takes no argument", e.Text)
	default:
		return o.over(strings.ToLower(e.Text), types.Of(types.BigInt))
	}
}

// over returns the call of one of the verb's functions in the window.
func (o *overBinder) over(name string, t types.Type, args ...*expr.Expr) *expr.Expr {
	unit := expr.StringLiteral(o.unit)
	// A call inherits the traits of its arguments, so this marks the whole call as one with OVER.
	unit.Traits |= expr.HasOver
	partition := expr.New(expr.Call, "ROW", types.Of(types.Row), o.partition...)
	return o.Place(o.e.Pos,
		expr.New(expr.Call, OverName, t, expr.New(expr.Call, name, t, args...), partition, o.time, unit,
			expr.IntLiteral(o.preceding)))
}

// rows reads a number of rows.
func (o *overBinder) rows(e *syntax.Expr) int64 {
	n, err := strconv.ParseInt(e.Text, 10, 64)
	if err != nil || e.Kind != syntax.Literal || !e.Type.IsInteger() || n < 0 || n > maxPreceding {
		o.Errorf(e.Pos, "expected a literal number of rows from 0 to %d", maxPreceding)
	}
	return n
}

// neighbour checks LAG or LEAD. They ignore the frame.
func (o *overBinder) neighbour() *expr.Expr {
	args, name := o.e.Args, strings.ToLower(o.e.Text)
	if len(args) < 1 || len(args) > 3 {
		return o.Fail(o.e.Pos, "expected %s(value [, offset [, default]])", o.e.Text)
	}
	// The arguments are the value, the offset in rows, and the default.
	value, offset := o.value(args[0]), int64(1)
	if len(args) > 1 {
		offset = o.rows(args[1])
	}
	t, rest := value.Type, []*expr.Expr{expr.IntLiteral(offset)}
	if len(args) > 2 {
		fallback := o.value(args[2])
		common, ok := types.Common(t, fallback.Type)
		if value.Has(expr.HasError) || fallback.Has(expr.HasError) {
			return expr.Invalid()
		} else if !ok {
			return o.Fail(args[2].Pos, "the default is of type %s, and the value of type %s; use CAST", fallback.Type, t)
		}
		t, rest = common, append(rest, o.Zone.Cast(fallback, common))
	}
	// An offset of 0 is the current row, which needs no window.
	if offset == 0 {
		return expr.New(expr.Cast, "CAST", t, o.Zone.Towards(value, t))
	}
	return o.over(name, t, append([]*expr.Expr{o.Zone.Cast(value, t)}, rest...)...)
}

// frame sets the unit and the bounds. Without a frame clause, the frame is a RANGE from the first
// row to the current one.
func (o *overBinder) frame() {
	f := o.e.Frame
	o.unit = cmp.Or(f.Unit, "RANGE")
	o.frameEnd()
	switch {
	case f.Unit == "" || f.Unbounded:
	case f.Preceding == nil:
		o.preceding = 0
	case f.Unit == "ROWS":
		o.preceding = o.rows(f.Preceding)
	default:
		millis, ok := expr.MillisOf(o.Bind(o.names, f.Preceding))
		o.preceding = millis
		if !ok || millis < 0 || millis > expr.MaxShift {
			o.Errorf(f.Preceding.Pos,
				"RANGE expects a literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
		}
	}
}

// aggregate checks an aggregate. OVER is computed after GROUP BY, so the argument may itself contain
// an aggregate, as in SUM(COUNT(*)) OVER (...).
func (o *overBinder) aggregate() *expr.Expr {
	e, arg := o.e, expr.IntLiteral(1)
	o.frame()
	if len(e.Args) != 1 {
		return o.Fail(e.Pos, "%s takes one argument", e.Text)
	}
	if !countsAllRows(e) {
		arg = o.value(e.Args[0])
	}
	if e.Filter != nil {
		arg = o.Apply(e.Pos, "CASE", o.Condition(o.names, e.Filter, "FILTER"), arg, expr.Null())
	}
	switch call := o.Apply(e.Pos, e.Text, arg); {
	case call.Has(expr.HasError):
		return call
	case e.Distinct:
		return distinctCall(o.Binder, call, o.over)
	case e.Text == "COUNT":
		return o.count(call.Type, arg)
	case e.Text == "AVG":
		return o.average(call.Type, call.Args[0])
	default:
		return o.inFrame(function.Find(e.Text).Aggregate, call.Type, call.Args[0])
	}
}

// count returns the number of rows in the frame for which arg is not null. A literal such as that
// of COUNT(*) needs no test, if the frame ends at the current row.
func (o *overBinder) count(t types.Type, arg *expr.Expr) *expr.Expr {
	if arg.Op == expr.Literal && arg.Type.Kind != types.Null && o.following == 0 {
		return o.over("count", t)
	}
	return o.inFrame("count", t, o.Apply(o.e.Pos, "NOT", o.Apply(o.e.Pos, "IS NULL", arg)))
}

// average returns AVG, of type t, as a sum divided by a count, like the AVG of a GROUP BY. The count
// gets the type t too, except that a decimal is divided by a BIGINT.
func (o *overBinder) average(t types.Type, arg *expr.Expr) *expr.Expr {
	if t.Kind == types.Decimal {
		t = types.Of(types.BigInt)
	}
	return o.Apply(o.e.Pos, "/", o.inFrame("sum", o.Apply(o.e.Pos, "SUM", arg).Type, arg), o.count(t, arg))
}

// RankOver checks a call such as ROW_NUMBER(), whose partition and time have been checked.
func (b *Binder) RankOver(call *syntax.Expr, partition []*expr.Expr, time *expr.Expr) *expr.Expr {
	o := overBinder{Binder: b, e: call, partition: partition, time: time, unit: "ROWS", preceding: Unbounded}
	return o.function()
}

// UseLimit is the advice for a ROW_NUMBER that lacks its limit.
const UseLimit = "select it as a column of a subquery, and add WHERE rn <= 10 around that; or use QUALIFY"
