package lower

import (
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
)

// windowRows writes the steps that emit each row with the bounds of a window that has closed.
func (l *lowering) windowRows(r *check.Relation) stream {
	k, role := r.WindowRows, "sessions"
	if k.Table != nil {
		role = "windows"
	}

	s, about := l.relation(k.Rows.Input), describe(k.Rows.Input.Facts)
	l.dropTombstones(&s, r)
	if k.Where != nil {
		l.operator(&s, r, role+"-where", r.Pos, about).setExpr("filter", k.Where)
	}
	l.operator(&s, r, role+"-rows", r.Pos, about).setMap(k.Rows.Carried())
	l.retime(&s, r, role, k.Retime)

	o := l.stateful(&s, r, role, "stream; each row is stored until its windows have closed")
	if k.Rows.Key == nil {
		o.set("key", "key")
	} else {
		o.setExpr("key", k.Rows.Key)
	}

	if k.Table == nil {
		sessions(o.sub("sessions"), k.Window, l.Script.Session.SessionLimits)
	} else {
		o.sub("window_rows").setExpr("time", k.Table.Time)
		o.sub("window_rows").set("wait", duration(k.Table.Wait))
		window(o.sub("window"), k.Window)
	}
	l.inEventTime(r)
	return s
}

func sessions(s section, w *check.Window, limits []connector.Setting) {
	s.set("gap", duration(w.Gap))
	for _, limit := range limits {
		s.at(limit.Pos).set(limit.Path[0], limit.Value)
	}
}
