package lower

import (
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// windowRows writes the steps that emit each row with the bounds of a window that has closed. If the
// input is a stream, k.Table is nil, and the windows are always sessions. If the input is a table,
// k.Table has the further settings of its windows.
func (l *lowering) windowRows(r *relation.Relation) stream {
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
	// k.Rows.Key is the PARTITION BY of the sessions. Without it, the option "key: key" makes the
	// operator keep the key that the records have.
	if k.Rows.Key == nil {
		o.set("key", "key")
	} else {
		o.setExpr("key", k.Rows.Key)
	}

	verb := windowRowsVerb(o, k)
	if k.Window.Gap > 0 {
		for _, limit := range l.Script.Session.SessionLimits {
			verb.at(limit.Pos).setOption(limit.Path[0], limit.Value)
		}
	}
	if k.Table != nil && k.Table.OnProcTime {
		l.ProcTime = append(l.ProcTime, l.stateOf[r])
	}
	l.inEventTime(r)
	return s
}

// windowRowsVerb gives the operator o its verb, and returns the section of that verb. The verb is
// "sessions" for a stream, and "window_rows" for a table.
func windowRowsVerb(o section, k *relation.WindowRows) section {
	if k.Table == nil {
		verb := o.sub("sessions")
		verb.set("gap", duration(k.Window.Gap))
		return verb
	}

	verb := o.sub("window_rows")
	verb.setExpr("time", expr.InMillis(k.Table.Time))
	verb.set("wait", duration(k.Table.Wait))
	window(o.sub("window"), k.Window)
	return verb
}
