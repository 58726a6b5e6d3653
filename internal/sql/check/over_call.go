package check

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// A call with OVER is an Expr of the name overName, until overPlanner replaces it by a field. All its
// parts are in Args, so that GROUP BY can rewrite them.
const overName = "OVER"

// The indexes of those Args.
const (
	// overFunction is a call of the verb's function.
	overFunction = iota
	overPartition
	overTime
	// overUnit is the literal ROWS or RANGE. overPreceding is OverCall.Preceding.
	overUnit
	overPreceding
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

// runningAggregates are the aggregates of OVER and MATCH_RECOGNIZE.
var runningAggregates = []string{
	"COUNT", "SUM", "AVG", "MIN", "MAX", "FIRST_VALUE", "LAST_VALUE",
	"STDDEV", "STDDEV_SAMP", "STDDEV_POP", "VARIANCE", "VAR_SAMP", "VAR_POP",
}

// overBinder checks one call with OVER.
type overBinder struct {
	*binder
	// names does not allow a further OVER.
	names resolver
	e     *syntax.Expr
	// partition, time, unit and preceding describe the window.
	partition []*Expr
	time      *Expr
	unit      string
	preceding int64
}

// needsOver reports whether e calls a window function.
func needsOver(e *syntax.Expr) bool {
	return e.Frame != nil || slices.Contains(overRanks, e.Text) || slices.Contains(overNeighbours, e.Text)
}

// bindOver checks a call for which needsOver is true.
func bindOver(b *binder, names resolver, e *syntax.Expr) *Expr {
	s, inQuery := names.(queryNames)
	switch f := e.Frame; {
	case f == nil:
		return b.fail(e.Pos, "%s needs OVER (PARTITION BY ... ORDER BY time)", e.Text)
	case !inQuery || s.insideOver() == nil || f.Base.Text != "":
		return b.misplacedOver(e.Pos)
	case len(f.By) != 1 || f.By[0].Descending:
		return b.refuseOverOrder(e.Pos, e.Text)
	case f.IgnoreNulls && !slices.Contains(runningAggregates, e.Text):
		return b.refuse(e.Pos, e.Text+" with IGNORE NULLS", "use LAST_VALUE, which skips nulls")
	case f.RespectNulls && slices.Contains(runningAggregates, e.Text):
		return b.refuse(e.Pos, e.Text+" with RESPECT NULLS", "replace the nulls with COALESCE")
	}
	o := overBinder{binder: b, names: s.insideOver(), e: e, unit: "ROWS", preceding: Unbounded}
	for _, part := range e.Frame.Partition {
		o.partition = append(o.partition, o.value(part))
	}
	o.time = o.value(e.Frame.By[0].Expr)
	return o.function()
}

func (b *binder) misplacedOver(at syntax.Pos) *Expr {
	return b.fail(at,
		"OVER is valid only in a SELECT list and in QUALIFY, outside aggregates and other OVER; use a subquery")
}

// refuseOverOrder refuses a function whose ORDER BY is not the time.
func (b *binder) refuseOverOrder(at syntax.Pos, name string) *Expr {
	instead := "ORDER BY one column with a WATERMARK, window_time or PROCTIME(), ascending"
	if slices.Contains(overRanks, name) {
		instead += "; for a top-N, " + useLimit
	}
	return b.refuse(at, "OVER in another order than that of time", instead)
}

func (o *overBinder) value(e *syntax.Expr) *Expr { return o.storable(o.bind(o.names, e)) }

func (o *overBinder) function() *Expr {
	switch e, known := o.e, slices.Concat(runningAggregates, overNeighbours, overRanks); {
	case slices.Contains(runningAggregates, e.Text):
		return o.aggregate()
	case !slices.Contains(known, e.Text):
		return o.refuse(e.Pos, e.Text+" with OVER", "use one of "+strings.Join(known, ", "))
	case e.Distinct || e.Filter != nil:
		return o.fail(e.Pos, "%s is not an aggregate, and takes neither DISTINCT nor FILTER", e.Text)
	case slices.Contains(overNeighbours, e.Text):
		return o.neighbour()
	case e.Args != nil:
		return o.fail(e.Pos, "%s takes no argument", e.Text)
	default:
		return o.over(strings.ToLower(e.Text), types.Of(types.BigInt))
	}
}

// over returns the call of one of the verb's functions in the window.
func (o *overBinder) over(name string, t types.Type, args ...*Expr) *Expr {
	unit := stringLiteral(o.unit)
	unit.traits |= hasOver
	partition := newExpr(Call, "ROW", types.Of(types.Row), o.partition...)
	return o.place(o.e.Pos,
		newExpr(Call, overName, t, newExpr(Call, name, t, args...), partition, o.time, unit, intLiteral(o.preceding)))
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
func (o *overBinder) neighbour() *Expr {
	args, name := o.e.Args, strings.ToLower(o.e.Text)
	if len(args) < 1 || len(args) > 3 {
		return o.fail(o.e.Pos, "expected %s(value [, offset [, default]])", o.e.Text)
	}
	value, offset := o.value(args[0]), int64(1)
	if len(args) > 1 {
		offset = o.rows(args[1])
	}
	t, rest := value.Type, []*Expr{intLiteral(offset)}
	if len(args) > 2 {
		fallback := o.value(args[2])
		common, ok := types.Common(t, fallback.Type)
		if value.has(hasError) || fallback.has(hasError) {
			return invalid()
		} else if !ok {
			return o.fail(args[2].Pos, "the default is of type %s, and the value of type %s; use CAST", fallback.Type, t)
		}
		t, rest = common, append(rest, o.zone.cast(fallback, common))
	}
	if offset == 0 {
		return newExpr(Cast, "CAST", t, o.zone.towards(value, t))
	}
	return o.over(name, t, append([]*Expr{o.zone.cast(value, t)}, rest...)...)
}

// frame sets the unit and the start.
func (o *overBinder) frame() {
	f := o.e.Frame
	o.unit = cmp.Or(f.Unit, "RANGE")
	switch {
	case f.Unit == "" || f.Unbounded:
	case f.Preceding == nil:
		o.preceding = 0
	case f.Unit == "ROWS":
		o.preceding = o.rows(f.Preceding)
	default:
		millis, ok := millisOf(o.bind(o.names, f.Preceding))
		o.preceding = millis
		if !ok || millis < 0 || millis > maxShift {
			o.Errorf(f.Preceding.Pos,
				"RANGE expects a literal such as INTERVAL '10' MINUTE, with a unit from MILLISECOND to WEEK")
		}
	}
}

// aggregate checks an aggregate. Unlike in a group, its argument may have the aggregates of GROUP BY.
func (o *overBinder) aggregate() *Expr {
	e, arg := o.e, intLiteral(1)
	o.frame()
	if len(e.Args) != 1 {
		return o.fail(e.Pos, "%s takes one argument", e.Text)
	}
	if !countsAllRows(e) {
		arg = o.value(e.Args[0])
	}
	if e.Filter != nil {
		arg = o.apply(e.Pos, "CASE", o.condition(o.names, e.Filter, "FILTER"), arg, null())
	}
	switch call := o.apply(e.Pos, e.Text, arg); {
	case call.has(hasError):
		return call
	case e.Distinct:
		return distinctCall(o.binder, call, o.over)
	case e.Text == "COUNT":
		return o.count(call.Type, arg)
	case e.Text == "AVG":
		return o.average(call.Type, call.Args[0])
	default:
		return o.over(function.Find(e.Text).Aggregate, call.Type, call.Args...)
	}
}

func (o *overBinder) count(t types.Type, arg *Expr) *Expr {
	if arg.Op == Literal && arg.Type.Kind != types.Null {
		return o.over("count", t)
	}
	return o.over("count", t, o.apply(o.e.Pos, "NOT", o.apply(o.e.Pos, "IS NULL", arg)))
}

// average divides a sum by a count, as a group does.
func (o *overBinder) average(t types.Type, arg *Expr) *Expr {
	if t.Kind == types.Decimal {
		t = types.Of(types.BigInt)
	}
	return o.apply(o.e.Pos, "/", o.over("sum", o.apply(o.e.Pos, "SUM", arg).Type, arg), o.count(t, arg))
}

// rankOver checks a call such as ROW_NUMBER(), whose partition and time have been checked.
func (b *binder) rankOver(call *syntax.Expr, partition []*Expr, time *Expr) *Expr {
	o := overBinder{binder: b, e: call, partition: partition, time: time, unit: "ROWS", preceding: Unbounded}
	return o.function()
}
