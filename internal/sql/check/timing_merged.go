package check

import "slices"

func (s Span) plus(other Span) Span { return Span{s.Lower + other.Lower, s.Upper + other.Upper} }

func (s Span) hull(other Span) Span {
	return Span{min(s.Lower, other.Lower), max(s.Upper, other.Upper)}
}

// sharesWindow reports whether two columns of a row are bounds of the same window.
func (t timing) sharesWindow(other timing) bool { return t.window != nil && t.window == other.window }

// heldFor returns t after a step whose results are up to some milliseconds later than its records.
func (t timing) heldFor(millis int64) timing {
	t.lag.Upper += millis
	t.inferred = true
	return t
}

// either returns the timing of a value that comes from one of two columns.
func (t timing) either(other timing) timing {
	if !t.known || !other.known {
		return timing{}
	}

	merged := timing{known: true, inferred: true, nullable: t.nullable || other.nullable}
	if !t.isSameBound(other) {
		merged.lag = t.byValue().lag.hull(other.byValue().lag)
		return merged
	}

	merged.lag = t.lag.hull(other.lag)
	merged.window, merged.fromEnd, merged.local = new(*t.window), t.fromEnd, t.local
	return merged
}

// isSameBound reports whether two columns are the same bound of windows with one grid.
func (t timing) isSameBound(other timing) bool {
	a, b := t.window, other.window
	if a == nil || b == nil || t.fromEnd != other.fromEnd || (t.local == nil) != (other.local == nil) {
		return false
	}
	return a.Size == b.Size && a.Every == b.Every && a.Offset == b.Offset && a.Zone == b.Zone
}

// timingOfChoice returns the timing of a call of COALESCE, GREATEST or LEAST.
func timingOfChoice(e *Expr, inputs []Column) timing {
	t := timingOf(e.Args[0], inputs)
	for _, arg := range e.Args[1:] {
		next := timingOf(arg, inputs)
		merged := t.either(next)
		if e.Name == "COALESCE" {
			merged.nullable = t.nullable && next.nullable && !t.complements(next)
		}
		t = merged
	}

	t.inferred = true
	return t
}

// complements reports whether two columns are from the two sides of a full join, so that each row
// has at least one of them.
func (t timing) complements(other timing) bool {
	return t.absent.join != nil && t.absent.join == other.absent.join && t.absent.right != other.absent.right
}

// unionTiming returns the timing of the next column of a union that has the columns earlier.
func unionTiming(branches []*Relation, earlier []Column) timing {
	i := len(earlier)
	if !slices.ContainsFunc(branches, func(b *Relation) bool { return !b.Columns[i].timing.isTime() }) {
		return exactly(0)
	}

	t := branches[0].Columns[i].timing
	for _, b := range branches {
		t = t.either(b.Columns[i].timing)
	}

	for j, column := range earlier {
		apart := func(b *Relation) bool { return !b.Columns[i].timing.sharesWindow(b.Columns[j].timing) }
		if t.window != nil && column.timing.window != nil && !slices.ContainsFunc(branches, apart) {
			t.window = column.timing.window
		}
	}
	return t
}

// measureTiming returns the timing of a measure. A match is decided at most WITHIN after its first row.
func (m *recognition) measureTiming(measure *Expr) timing {
	if measure.Op == Part { // MATCH_ROWTIME
		return exactly(0)
	}

	v := m.result.Measured[measure.Name]
	picksRow := slices.Contains([]string{"first", "last", "min", "max", "first_value", "last_value"}, v.Function)
	if measure.Op != Field || !picksRow || m.result.Within == 0 {
		return timing{}
	}

	t := timingOf(v.Argument, m.names.columns).byValue()
	required := v.Variable == ""
	for _, step := range m.result.Pattern {
		required = required || step.Variable == v.Variable && step.Min > 0 && !m.result.Timeouts
	}

	nullable := t.nullable || !required || v.Offset > 0
	return timing{known: t.known, lag: t.lag, nullable: nullable}.heldFor(m.result.Within)
}
