package windows

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// StampRows gives PROCTIME() a stable value for an input whose rows can be updated or deleted. Such
// a change retracts the old row, which must have the same values as when it was added. A time that
// is computed again would differ.
//
// So StampRows adds a step that computes the time once for each change, and stores it with the row
// (Query.Once). It then changes in to read its columns and PROCTIME() from that step.
func StampRows(b *clause.Builder, q clause.Context, at syntax.Pos, in *clause.Input) {
	r := &relation.Relation{Name: q.Name, Previously: q.Previously, Pos: at, Facts: in.Facts}
	r.Query = &relation.Query{Input: in.Relation, Once: true}
	r.Columns = append(b.Copies(at, in.Names.Columns), relation.Column{
		Name: "proctime$", Value: b.Place(at, expr.ProcTime()),
	})
	b.Project(r, in.Names.Columns)

	columns := slices.Clone(in.Names.Columns)
	for i := range columns {
		columns[i].Read, columns[i].Use = r.Columns[i].Read, nil
	}

	stamp := r.Columns[len(columns)]
	in.Relation, in.Times = r, []relation.Column{stamp}
	in.Names.Columns, in.Names.Stamp = columns, stamp.Read
}

// carryStamp makes a window step store and pass on stamp, the PROCTIME() of its changing rows. s is
// the input of that step. It returns the expression that reads that value afterward.
func carryStamp(s *relation.Side, stamp *expr.Expr) *expr.Expr {
	field := s.Fields.Claim("proctime")
	s.Used[field] = relation.Column{Field: field, Value: stamp}
	return expr.Stored(stamp, expr.Field, field)
}
