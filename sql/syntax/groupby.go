package syntax

import "slices"

// maxGroupingSets limits the groups that one row belongs to. It allows a CUBE of eight columns.
const maxGroupingSets = 256

// groupParser reads GROUP BY. Its methods return sets of indexes into Select.GroupBy.
type groupParser struct {
	*parser
	query *Select
}

// groupBy reads the list after GROUP BY into s.
func (p *parser) groupBy(s *Select) {
	g, sets := groupParser{p, s}, [][]int{nil}
	for more := true; more; more = p.accept(",") {
		sets = g.product(sets, g.element())
	}
	if len(sets) > 1 {
		s.GroupingSets = sets
	}
}

// element reads one entry of GROUP BY, and returns its grouping sets. ROLLUP (a, b) gives (), (a)
// and (a, b). CUBE gives every subset, and plain columns give one set.
func (g groupParser) element() (sets [][]int) {
	g.enter()
	defer g.leave()
	g.refuse(unsupportedGroups)
	switch {
	case g.accept("ROLLUP ("):
		sets = [][]int{nil}
		for more := true; more && g.allows(len(sets)+1); more = g.accept(",") {
			sets = append(sets, slices.Concat(sets[len(sets)-1], g.columns()))
		}
	case g.accept("CUBE ("):
		sets = [][]int{nil}
		for more := true; more; more = g.accept(",") {
			sets = g.product(sets, [][]int{nil, g.columns()})
		}
	case g.accept("GROUPING SETS ("):
		for more := true; more && g.allows(len(sets)+1); more = g.accept(",") {
			sets = append(sets, g.element()...)
		}
	default:
		return [][]int{g.columns()}
	}
	g.expect(")")
	return sets
}

// columns reads an expression, or any number of them in parentheses.
func (g groupParser) columns() []int {
	switch {
	case g.accept("( )"):
		return nil
	case !g.atList():
		return []int{g.key()}
	}
	g.expect("(")
	list := commaList(g.parser, g.key)
	g.expect(")")
	return list
}

// key reads one expression, appends it to Select.GroupBy, and returns its index there.
func (g groupParser) key() int {
	const most = 1000
	if len(g.query.GroupBy) == most {
		g.fail(g.pos(), "GROUP BY may have %d columns", most)
	}
	g.query.GroupBy = append(g.query.GroupBy, g.expr())
	return len(g.query.GroupBy) - 1
}

// atList tells (a, b) from an expression such as (a + b) / 2.
func (g groupParser) atList() bool {
	if !g.is("(") {
		return false
	}
	for i, depth := 1, 1; depth > 0 && g.peek(i).kind != endToken; i++ {
		switch key := g.peek(i).key; {
		case key == "(" || key == "[":
			depth++
		case key == ")" || key == "]":
			depth--
		case key == "," && depth == 1:
			return true
		}
	}
	return false
}

// product returns the union of each set of left with each set of right. It returns left if right is
// only the empty set, as for (), or if the result would have too many sets, which is an error.
func (g groupParser) product(left, right [][]int) (sets [][]int) {
	if !g.allows(len(left)*len(right)) || len(right) == 1 && len(right[0]) == 0 {
		return left
	}
	for _, l := range left {
		for _, r := range right {
			sets = append(sets, slices.Concat(l, r))
		}
	}
	return sets
}

// allows fails if sets is too many grouping sets. It reports whether the parser is still without an
// error.
func (g groupParser) allows(sets int) bool {
	if sets > maxGroupingSets {
		g.fail(g.pos(), "GROUP BY has more than %d grouping sets; list those that you need with GROUPING SETS",
			maxGroupingSets)
	}
	return g.err == nil
}
