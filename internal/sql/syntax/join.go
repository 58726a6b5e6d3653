package syntax

// The types of a Join.
const (
	Inner = "inner"
	Left  = "left"
	Right = "right"
	Full  = "full"
)

// Join is a JOIN, or a comma in FROM.
type Join struct {
	Pos         Pos
	Type        string
	Left, Right *From
	// On and Using are both nil for a comma and for CROSS JOIN.
	On    *Expr
	Using []Name
}

// from reads inputs with commas between them. Commas and JOIN both bind from left to right.
func (p *parser) from() *From {
	f := p.aliased()
	for depth := p.depth; ; depth++ {
		p.checkDepth(depth)
		j := &Join{Pos: p.pos(), Type: Inner, Left: f}
		crosses := p.accept(",", "CROSS JOIN")
		switch {
		case crosses, p.accept("JOIN", "INNER JOIN"):
		case p.accept("LEFT JOIN", "LEFT OUTER JOIN"):
			j.Type = Left
		case p.accept("RIGHT JOIN", "RIGHT OUTER JOIN"):
			j.Type = Right
		case p.accept("FULL JOIN", "FULL OUTER JOIN"):
			j.Type = Full
		default:
			return f
		}
		if j.Right = p.aliased(); !crosses {
			p.joinCondition(j)
		}
		p.refuse(unsupportedAfterInput)
		f = &From{Join: j}
	}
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
