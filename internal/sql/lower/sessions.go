package lower

import "github.com/weirstream/weir/internal/sql/check"

// sessions writes the steps that give each row the bounds of its session.
func (l *lowering) sessions(r *check.Relation) stream {
	const role = "sessions"
	k := r.Sessions

	s := l.relation(k.Rows.Input)
	l.dropTombstones(&s, r)
	l.operator(&s, r, role+"-rows", r.Pos, describe(r.Facts)).setMap(k.Rows.Carried())
	if k.HasTime != nil {
		l.operator(&s, r, role+"-where", r.Pos, describe(r.Facts)).setExpr("filter", k.HasTime)
	}
	l.retime(&s, r, role, k.Retime)

	o := l.stateful(&s, r, role, "stream; each row is stored until its session ends")
	o.setExpr("key", k.Rows.Key)
	o.sub("sessions").set("gap", duration(k.Gap))
	l.inEventTime(r)
	return s
}
