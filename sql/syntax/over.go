package syntax

import (
	"strings"
)

// Frame is the window after OVER. It always includes the current row.
type Frame struct {
	Order
	// Base names an entry of the WINDOW clause. The parser copies that entry's partition, order and
	// extent into this Frame, and then clears Base.
	Base Name
	// IgnoreNulls and RespectNulls are true if IGNORE NULLS or RESPECT NULLS precedes OVER.
	IgnoreNulls, RespectNulls bool
	// Unit is ROWS or RANGE, or empty for the default frame.
	Unit string
	// Preceding is the distance to the start. It is nil if the frame starts at the current row or,
	// with Unbounded, at the first.
	Preceding *Expr
	Unbounded bool
	// Following is the distance to the end. It is nil if the frame ends at the current row or, with
	// Endless, at the last.
	Following *Expr
	Endless   bool
}

// CopyExtent gives f the ROWS or RANGE of another frame.
func (f *Frame) CopyExtent(from *Frame) {
	f.Unit = from.Unit
	f.Preceding, f.Unbounded = from.Preceding, from.Unbounded
	f.Following, f.Endless = from.Following, from.Endless
}

// CoversPartition reports whether all rows of a partition have the whole partition as their frame.
// That holds if the frame is unbounded at both ends. It also holds for a RANGE or default frame
// without ORDER BY and without distances, because all rows then sort equal to the current row.
func (f *Frame) CoversPartition() bool {
	return f.Unbounded && f.Endless || f.By == nil && f.Unit != "ROWS" && f.Preceding == nil && f.Following == nil
}

// maxWindows limits the entries of a WINDOW clause.
const maxWindows = 100

// overClause reads OVER after the call e, if it follows.
func (p *parser) overClause(e *Expr) {
	f := &Frame{
		Order: Order{Pos: e.Pos, Limit: NoLimit, Call: e}, IgnoreNulls: p.is("IGNORE"), RespectNulls: p.is("RESPECT"),
	}
	if !p.accept("OVER", "IGNORE NULLS OVER", "RESPECT NULLS OVER") {
		return
	}
	e.Frame = f
	if p.is("(") {
		p.frame(f)
	} else {
		f.Base = p.nameAs("( or the name of a window")
	}
}

// frame reads a window in parentheses.
func (p *parser) frame(f *Frame) {
	p.expect("(")
	// The name of a window to extend may come first. The three keywords are not reserved, and would
	// pass as such a name.
	if p.atName() && !p.is("PARTITION") && !p.is("ROWS") && !p.is("RANGE") {
		f.Base = p.name()
	}
	if p.accept("PARTITION BY") {
		f.Partition = commaList(p, p.expr)
	}
	if p.accept("ORDER BY") {
		f.By = commaList(p, p.sortKey)
	}
	if p.is("ROWS") || p.is("RANGE") {
		p.bounds(f)
	}
	p.refuse([]construct{{"GROUPS|EXCLUDE", "", "use ROWS or RANGE"}})
	p.expect(")")
}

// bounds reads ROWS or RANGE and the ends of the frame. Without BETWEEN, it ends at the current
// row.
func (p *parser) bounds(f *Frame) {
	f.Unit = p.next().key
	between := p.accept("BETWEEN")
	f.Preceding, f.Unbounded = p.bound("PRECEDING", "FOLLOWING")
	if between {
		p.expect("AND")
		f.Following, f.Endless = p.bound("FOLLOWING", "PRECEDING")
	}
}

// bound reads one end of a frame, which lies in the given direction.
func (p *parser) bound(direction, opposite string) (distance *Expr, unbounded bool) {
	if p.accept("CURRENT ROW") {
		return nil, false
	}

	unbounded = p.accept("UNBOUNDED")
	if !unbounded {
		distance = p.above(predicateLevel)
	}
	if p.is(opposite) {
		p.unsupported("a frame without the CURRENT ROW", "use LAG or LEAD on a frame that includes it")
	}
	p.expect(direction)
	return distance, unbounded
}

// atWindowClause tells the clause from an alias, because WINDOW is not reserved.
func (p *parser) atWindowClause() bool { return p.is("WINDOW") && p.peek(2).key == "AS" }

type namedFrame struct {
	name Name
	*Frame
}

// windowClause reads WINDOW, if it follows.
func (p *parser) windowClause() (named []namedFrame) {
	for more := p.accept("WINDOW"); more; more = p.accept(",") {
		w := namedFrame{p.name(), &Frame{}}
		if findFrame(named, w.name) != nil {
			p.fail(w.name.Pos, "the window %s is declared twice; rename one", w.name.Text)
		} else if len(named) == maxWindows {
			p.fail(w.name.Pos, "WINDOW may declare %d windows", maxWindows)
		}
		p.expect("AS")
		p.frame(w.Frame)
		p.inherit(w.Frame, named)
		named = append(named, w)
	}
	return named
}

func findFrame(named []namedFrame, name Name) *Frame {
	for _, w := range named {
		if w.name.Text == name.Text || !name.Quoted && strings.EqualFold(w.name.Text, name.Text) {
			return w.Frame
		}
	}
	return nil
}

// inherit completes f from the window that it names.
func (p *parser) inherit(f *Frame, named []namedFrame) {
	switch base := findFrame(named, f.Base); {
	case f.Base.Text == "":
	case base == nil:
		p.fail(f.Base.Pos, "unknown window %s; declare it with WINDOW %[1]s AS (...)", f.Base.Text)
	case f.Partition != nil, f.By != nil && base.By != nil, f.Unit != "" && base.Unit != "":
		p.fail(f.Base.Pos, "a window that extends %s may only add an ORDER BY or a frame that %[1]s lacks", f.Base.Text)
	default:
		f.Base, f.Partition = (Name{}), base.Partition
		if f.By == nil {
			f.By = base.By
		}
		if f.Unit == "" {
			f.CopyExtent(base)
		}
	}
}

// completeFrames sets s.WindowCalls, and fills in the windows that they name. It also sets
// Expr.Over for the calls that may be a top-N: ROW_NUMBER, RANK and DENSE_RANK with an ORDER BY,
// and without arguments, FILTER or DISTINCT.
func (p *parser) completeFrames(s *Select, named []namedFrame) {
	s.WindowCalls = windowCalls(s)
	for _, e := range s.WindowCalls {
		p.inherit(e.Frame, named)
		isPlain := e.Args == nil && e.Filter == nil && !e.Distinct && e.Frame.By != nil
		if isPlain && (e.Text == "ROW_NUMBER" || e.Text == "RANK" || e.Text == "DENSE_RANK") {
			e.Over = &e.Frame.Order
		}
	}
}

// FindWindowCalls sets s.WindowCalls again. Call it after changing the SELECT list, s.Items.
func (s *Select) FindWindowCalls() { s.WindowCalls = windowCalls(s) }

// windowCalls returns the calls with OVER in the SELECT list and the QUALIFY of s, each once.
func windowCalls(s *Select) (calls []*Expr) {
	seen := map[*Expr]bool{nil: true}
	var visit func(e *Expr)
	visit = func(e *Expr) {
		if seen[e] {
			return
		}
		seen[e] = true
		if e.Frame != nil {
			calls = append(calls, e)
		}
		for _, arg := range e.Args {
			visit(arg)
		}
	}
	for _, item := range s.Items {
		visit(item.Expr)
	}
	visit(s.Qualify)
	return calls
}
