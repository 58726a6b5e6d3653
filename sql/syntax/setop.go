package syntax

// The values of From.SetOp.
const (
	UnionAll     = "UNION ALL"
	Union        = "UNION"
	ExceptAll    = "EXCEPT ALL"
	Except       = "EXCEPT"
	IntersectAll = "INTERSECT ALL"
	Intersect    = "INTERSECT"
)

// setOperations reads queries with set operators between them. INTERSECT binds most tightly.
func (p *parser) setOperations() *Select {
	return p.setChain(func() *Select { return p.setChain(p.selectBlock, Intersect) }, Union, Except)
}

// setChain reads operands with the given operators between them, from left to right. A run of one
// operator, as in a UNION b UNION c, becomes one From. Each change of the operator nests the query
// so far, and so counts as a level of depth until the chain ends.
func (p *parser) setChain(operand func() *Select, operators ...string) *Select {
	s, previous := operand(), ""
	defer func(depth int) { p.depth = depth }(p.depth)
	for {
		at, op := p.pos(), p.peek(0).key
		if !p.accept(operators...) {
			return s
		}
		if !p.accept("DISTINCT") && p.accept("ALL") {
			op += " ALL"
		}
		if op != previous {
			p.enter()
			s, previous = SelectAll(at, &From{Union: []*Select{s}, SetOp: op}), op
		}
		s.From.Union = append(s.From.Union, operand())
	}
}

// values reads the rows after VALUES.
func (p *parser) values(at Pos) *Select {
	return SelectAll(at, &From{Values: commaList(p, func() []*Expr {
		if !p.accept("(", "ROW (") {
			return []*Expr{p.columnValue()}
		}
		row := commaList(p, p.columnValue)
		p.expect(")")
		return row
	})})
}
