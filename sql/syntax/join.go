package syntax

// The types of a Join.
const (
	Inner = "inner"
	Left  = "left"
	Right = "right"
	Full  = "full"
	// Semi and Anti are the joins for EXISTS and NOT EXISTS. The parser never returns them.
	Semi = "semi"
	Anti = "anti"
)

// Join is a JOIN, or a comma in FROM.
type Join struct {
	Pos         Pos
	Type        string
	Left, Right *From
	// On and Using are both nil for a comma, CROSS JOIN and NATURAL JOIN.
	On      *Expr
	Using   []Name
	Natural bool
	// ConditionPos is where ON or USING begins, and ConditionEnd where the next token does.
	ConditionPos, ConditionEnd Pos
	// Lateral is true if Right is a subquery that may read the columns of Left.
	Lateral bool
	// Pick is set for a lookup that stands for a subquery, and takes one match at most. The parser
	// never sets it.
	Pick *Pick
}

// Pick tells which one of its matches a lookup takes.
type Pick struct {
	// By is the ORDER BY before LIMIT 1. It may be empty.
	By []SortKey
	// Exists is true if the query only asks whether there is a match, so that any one will do.
	Exists bool
}

// from reads inputs with commas between them. Commas and JOIN both bind from left to right. Each
// join makes the tree one level deeper, so it counts towards the parser's limit on nesting.
func (p *parser) from() *From {
	f := p.joinOperand()
	for depth := p.depth; ; depth++ {
		p.checkDepth(depth)
		j := &Join{Pos: p.pos(), Type: Inner, Left: f, Natural: p.accept("NATURAL")}
		crosses := !j.Natural && p.accept(",", "CROSS JOIN")
		switch {
		case crosses, p.accept("JOIN", "INNER JOIN"):
		case p.accept("LEFT JOIN", "LEFT OUTER JOIN"):
			j.Type = Left
		case p.accept("RIGHT JOIN", "RIGHT OUTER JOIN"):
			j.Type = Right
		case p.accept("FULL JOIN", "FULL OUTER JOIN"):
			j.Type = Full
		case j.Natural:
			p.expected("JOIN")
		default:
			return f
		}
		j.Lateral = p.lateral()
		j.Right = p.joinOperand()
		if !crosses && !j.Natural {
			j.ConditionPos = p.pos()
			p.joinCondition(j)
			j.ConditionEnd = p.pos()
		}
		p.refuse(unsupportedAfterInput)
		f = &From{Join: j}
	}
}

// lateral reads an optional LATERAL, and reports whether it precedes a subquery. Before UNNEST or a
// table function the keyword changes nothing, because those may always read the left side.
func (p *parser) lateral() bool {
	isSubquery := p.is("LATERAL") && p.atSubquery(1)
	if isSubquery || p.is("LATERAL UNNEST") || p.is("LATERAL TABLE (") {
		p.next()
	}
	return isSubquery
}

func (p *parser) joinCondition(j *Join) {
	switch {
	case p.accept("ON"):
		j.On = p.expr()
	case p.is("USING ("):
		p.next()
		j.Using = p.names()
	default:
		p.expected("ON or USING (...)")
	}
}

// nestedJoin reads a join in parentheses. With an alias, as in (a JOIN b ON ...) AS j, the join
// becomes a subquery, so the enclosing query can refer to j, but no longer to a or b.
func (p *parser) nestedJoin() *From {
	p.enter()
	defer p.leave()
	at := p.next().pos
	f := p.from()
	if f.Join == nil {
		p.expected("JOIN")
	}
	p.expect(")")
	// These words begin the next clause. They are not reserved, and would pass as an alias.
	if p.is("QUALIFY") || p.is("FETCH") || p.is("OFFSET") || p.is("WINDOW") {
		return f
	}
	p.refuse(unsupportedAfterInput)
	if alias := p.alias(); alias.Text != "" {
		return &From{Query: SelectAll(at, f), Alias: alias, Columns: p.names()}
	}
	return f
}

// joinOperand reads a side of a join.
func (p *parser) joinOperand() *From {
	if p.is("(") && !p.atSubquery(0) {
		return p.nestedJoin()
	}
	return p.aliased()
}
