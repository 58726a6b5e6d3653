package syntax

import (
	"slices"
	"strings"
)

// windowParameters has the names of each window function's arguments, in their order.
var windowParameters = map[string][]string{
	"TUMBLE":   {"DATA", "TIMECOL", "SIZE", "OFFSET"},
	"HOP":      {"DATA", "TIMECOL", "SLIDE", "SIZE", "OFFSET"},
	"CUMULATE": {"DATA", "TIMECOL", "STEP", "SIZE", "OFFSET"},
	"SESSION":  {"DATA", "TIMECOL", "GAP"},
}

// namedWindowArguments reads DATA => TABLE t, TIMECOL => DESCRIPTOR(time) and the intervals, in any order.
func (p *parser) namedWindowArguments(f *From) {
	// given has an entry for each argument that was read. Only those of the intervals are not nil.
	w, given := f.Window, map[string]*Expr{}
	for more := true; more; more = p.accept(",") {
		switch name := p.windowParameter(w.Kind, given); name {
		case "DATA":
			p.windowData(f)
			given[name] = nil
		case "TIMECOL":
			w.Time, given[name] = p.descriptor(), nil
		default:
			given[name] = p.expr()
		}
	}
	p.expect(")")
	for _, name := range windowParameters[w.Kind] {
		if interval, ok := given[name]; interval != nil {
			w.Intervals = append(w.Intervals, interval)
		} else if !ok && name != "OFFSET" {
			p.fail(w.Pos, "%s needs the argument %s", w.Kind, name)
		}
	}
}

// windowParameter reads the name of an argument that is not among given, and its arrow.
func (p *parser) windowParameter(kind string, given map[string]*Expr) string {
	name := strings.ToUpper(p.peek(0).text)
	if _, twice := given[name]; twice {
		p.fail(p.pos(), "%s has the argument %s twice; remove one", kind, name)
	} else if !p.atName() || !slices.Contains(windowParameters[kind], name) {
		p.expected("the name of an argument (" + strings.Join(windowParameters[kind], ", ") + ")")
	}
	p.next()
	p.expect("=>")
	return name
}

// windowData reads the input of a window function, with the PARTITION BY of a SESSION.
func (p *parser) windowData(f *From) {
	p.accept("TABLE")
	p.input(f)
	f.Window.Table = f.Table.Text
	if f.Window.Kind == "SESSION" && p.accept("PARTITION BY") {
		f.Window.Partition = p.partition()
	}
}

// descriptor reads a column, with or without DESCRIPTOR.
func (p *parser) descriptor() *Expr {
	described := p.accept("DESCRIPTOR (")
	column := p.column()
	if described {
		p.expect(")")
	}
	return column
}
