package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// canLookUpAt reports whether the left side of a temporal join can read its table at a time. A
// stream needs a time near its event time. For rows that change, the join keeps earlier versions.
func canLookUpAt(s *Side, time *Expr, columns []Column) bool {
	if s.Input.Updating {
		return s.Input.Timed && time.Type.IsTimestamp()
	}
	return timingOf(time, columns).known
}

// timeLookup makes j read its table at the time asOf, and returns the further conditions of the join.
func timeLookup(b *builder, q fromContext, j *Join, asOf *syntax.Expr, left *scope) (conditions []*Expr) {
	switch {
	case j.Left.Input.Updating:
		j.RowTime = b.perRow(b.bind(scopeOf(slices.Clone(j.Left.columns)), asOf), "FOR SYSTEM_TIME AS OF")
		j.History = hintedTTL(b, q, j.Alias, b.session.TTL)
	case !timingOf(b.bind(left, asOf), left.columns).isTime():
		conditions = lookUpAt(j.Left, b.binder, asOf)
	}
	return conditions
}
