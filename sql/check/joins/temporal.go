package joins

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// canLookUpAt reports whether s, the left side of a temporal join, can read the table as of the
// given time. For a stream, that time must lie within a known distance of the record's event time.
// Rows that change need event time too, but may use any timestamp, because the join then keeps the
// table's earlier versions.
func canLookUpAt(s *relation.Side, time *expr.Expr, columns []relation.Column) bool {
	if s.Input.Updating {
		return s.Input.Timed && time.Type.IsTimestamp()
	}
	return relation.TimingOf(time, columns).Known
}

// timeLookup makes j read its table at the time asOf, and returns the further conditions of the
// join. If the left rows change, each reads the table at its own value of asOf, and the join keeps
// the table's earlier versions for a TTL. A stream always reads the table at its event time, so
// asOf is made the event time unless it is that already.
func timeLookup(
	b *clause.Builder, q clause.Context, j *relation.Join, asOf *syntax.Expr, left *clause.Scope,
) (conditions []*expr.Expr) {
	switch {
	case j.Left.Input.Updating:
		j.RowTime = b.PerRow(b.Bind(clause.ScopeOf(slices.Clone(j.Left.Columns)), asOf), "FOR SYSTEM_TIME AS OF")
		j.History = clause.HintedTTL(b, q, j.Alias, b.Session.TTL)
	case !relation.TimingOf(b.Bind(left, asOf), left.Columns).IsTime():
		conditions = lookUpAt(b.Binder, j.Left, asOf)
	}
	return conditions
}

// lookUpAt makes asOf the event time of s, the left side of a temporal join. A row whose time is
// null keeps the timestamp of its record, and must find no version. lookUpAt returns the further
// condition of the join that ensures that, if it is needed.
func lookUpAt(b *bind.Binder, s *relation.Side, asOf *syntax.Expr) (conditions []*expr.Expr) {
	at := b.Bind(clause.ScopeOf(slices.Clone(s.Columns)), asOf)
	t := relation.TimingOf(at, s.Columns)
	if t.Nullable {
		conditions = []*expr.Expr{b.IsNotNull(at)}
		own := expr.New(expr.Part, "METADATA", types.Of(at.Type.Kind), expr.StringLiteral("timestamp"))
		at = b.Apply(at.Pos, "COALESCE", at, own)
		// A row with a null keeps its event time, so the range of lags must include zero.
		t = eventtime.Timing{Known: true, Lag: t.ByValue().Lag.Hull(eventtime.Span{})}
	}

	s.Retime = relation.RetimeColumns(s.Columns, at, t)
	return conditions
}

// sharesSource reports whether a lookup reads a table with a WATERMARK from the same source as the
// table's other readers. Otherwise the lookup gets a second source. That is the default, because
// stored plans have such a source, and their jobs must continue from its offsets.
//
// The source is shared only if the script sets 'weir.event_time' = 'declared'
// (Session.DeclaredTime) and runs as a job, and neither the session nor the table asks for
// processing in event-time order.
func sharesSource(b *clause.Builder, table *relation.Relation) bool {
	session, t := b.Session, table.Table
	if t == nil || !session.DeclaredTime || session.InTimeOrder || b.RunsOnce {
		return false
	}
	return t.SourceKey("time.order") != "always"
}

// temporal checks a join with FOR SYSTEM_TIME AS OF, whose time is the expression at. It sets
// j.Kind to Latest for PROCTIME(), and to AsOf for an event time. left has the columns of the left
// side.
func temporal(b *clause.Builder, j *relation.Join, at *expr.Expr, left []relation.Column) {
	const asOf = "FOR SYSTEM_TIME AS OF"
	switch table := j.Right.Input; {
	case at.Has(expr.HasError):
	case j.Type != syntax.Inner && j.Type != syntax.Left:
		b.Unsupported(at.Pos, strings.ToUpper(j.Type)+" JOIN with "+asOf, "use JOIN or LEFT JOIN")
	case !table.Updating:
		b.Errorf(at.Pos, "%s needs a table, and %s is a stream; give it a PRIMARY KEY", asOf, j.Alias)
	case relation.IsProcTime(at, left):
		j.Kind, j.Right.Input = relation.Latest, currentRows(b, table)
		if j.Right.Input == nil {
			b.Unsupported(at.Pos, asOf+" PROCTIME() on a view of a stream, a top-N or a table with a WATERMARK",
				"name a table with a PRIMARY KEY, which is loaded before the first lookup")
		}
	case !canLookUpAt(j.Left, at, left):
		b.Errorf(at.Pos, "expected PROCTIME(), or the column of the left side that has its WATERMARK")
	case !table.Versioned:
		b.Errorf(at.Pos, "%s has no versions; use a table with a PRIMARY KEY and a WATERMARK, "+
			"or ROW_NUMBER() = 1 by descending event time", j.Alias)
	default:
		j.Kind = relation.AsOf
	}
}

// currentRows returns the rows of table for a lookup at PROCTIME(), or nil if the table cannot
// serve one. The job must be able to load those rows at its start, without waiting for a watermark.
// A Loadable table allows that, because it is computed only from topics without a WATERMARK. For a
// topic with a WATERMARK, the result is a second source without event time, which table.Untimed
// caches. sharesSource tells the exception. Any other view has no Untimed, and so gives nil.
func currentRows(b *clause.Builder, table *relation.Relation) *relation.Relation {
	switch {
	case table.Loadable, sharesSource(b, table):
		return table
	case table.Table != nil && table.Untimed == nil:
		second := *table
		second.Name, second.Timed, table.Untimed = table.Name+"-latest", false, &second
	}
	return table.Untimed
}
