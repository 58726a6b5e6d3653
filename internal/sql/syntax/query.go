package syntax

func (p *parser) query() *Select {
	p.enter()
	defer p.leave()
	var with []*View
	if p.is("WITH RECURSIVE") {
		p.unsupported("WITH RECURSIVE", useProcess)
	}
	if p.accept("WITH") {
		with = commaList(p, p.commonTable)
	}
	s := p.selectBlock()
	if at := p.pos(); p.is("UNION ALL") {
		s = &Select{Pos: at, Items: []Item{{Expr: &Expr{Kind: Star, Pos: at}}}, From: &From{Union: []*Select{s}}}
		for p.accept("UNION ALL") {
			s.From.Union = append(s.From.Union, p.selectBlock())
		}
	}
	if p.is("UNION") {
		p.unsupported("UNION without ALL", "use SELECT DISTINCT * FROM (... UNION ALL ...)")
	}
	p.refuse(unsupportedClauses)
	s.With = append(with, s.With...)
	return s
}

func (p *parser) subquery() *Select {
	p.expect("(")
	s := p.query()
	p.expect(")")
	return s
}

func (p *parser) commonTable() *View {
	v := &View{Name: p.name(), Columns: p.names()}
	p.expect("AS")
	v.Query = p.subquery()
	return v
}

func (p *parser) selectBlock() *Select {
	if p.is("(") {
		return p.subquery()
	}
	s := &Select{Pos: p.pos()}
	p.refuse(unsupportedQueries)
	p.expect("SELECT")
	if p.accept("/*+") {
		s.Hints = commaList(p, p.hint)
		p.expect("*/")
	}
	s.Distinct = !p.accept("ALL") && p.accept("DISTINCT")
	s.Items = commaList(p, p.item)
	if p.accept("FROM") {
		s.From = p.from()
	}
	if p.accept("WHERE") {
		s.Where = p.expr()
	}
	if s.Grouped = p.accept("GROUP BY"); s.Grouped && !p.accept("( )") {
		s.GroupBy = commaList(p, func() *Expr {
			p.refuse(unsupportedGroups)
			return p.expr()
		})
	}
	if p.accept("HAVING") {
		s.Having = p.expr()
	}
	return s
}

func (p *parser) hint() Hint {
	h := Hint{Name: p.name()}
	if !p.accept("(") {
		return h
	}
	h.Args = commaList(p, func() Option {
		o := Option{Pos: p.pos(), Key: p.next().text}
		if p.accept("=") {
			o.Value = p.text()
		}
		return o
	})
	p.expect(")")
	return h
}

func (p *parser) item() Item {
	star := &Expr{Kind: Star, Pos: p.pos()}
	if p.peek(1).key == "." && p.peek(2).key == "*" {
		star.Table = p.name()
		p.next()
	}
	if p.accept("*") {
		return Item{Expr: star}
	}
	return Item{Expr: p.expr(), Alias: p.alias()}
}

func (p *parser) alias() Name {
	if p.accept("AS") || p.atName() {
		return p.name()
	}
	return Name{}
}

func (p *parser) from() *From {
	f := &From{}
	isFunction := p.accept("TABLE (")
	p.refuse(unsupportedInputs)
	switch {
	case p.is("TUMBLE ("), p.is("HOP ("):
		if p.window(f); isFunction {
			p.expect(")")
		}
	case isFunction:
		p.unsupported("a table function", useProcess)
	default:
		p.input(f)
	}
	// Some of these words are not reserved, and would pass as an alias.
	p.refuse(unsupportedAfterInput)
	p.refuse(unsupportedClauses)
	if f.Alias = p.alias(); f.Alias.Text != "" {
		f.Columns = p.names()
	}
	p.refuse(unsupportedAfterInput)
	return f
}

func (p *parser) input(f *From) {
	if p.is("(") {
		f.Query = p.subquery()
	} else {
		f.Table = p.tableName()
	}
}

// window reads TUMBLE(TABLE t, DESCRIPTOR(time), ...) or TUMBLE(t, time, ...), or the same with HOP.
func (p *parser) window(f *From) {
	f.Window = &Window{Pos: p.pos(), Hop: p.next().key == "HOP"}
	p.expect("(")
	if p.peek(1).key == "=>" {
		p.unsupported("a named argument", "give the arguments in their order")
	}
	p.accept("TABLE")
	p.input(f)
	p.expect(",")
	described := p.accept("DESCRIPTOR (")
	if f.Window.Time = p.name(); described {
		p.expect(")")
	}
	p.expect(",")
	f.Window.Intervals = commaList(p, p.expr)
	p.expect(")")
}
