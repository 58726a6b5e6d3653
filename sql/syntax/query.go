package syntax

// query reads a whole query: WITH, the SELECTs with the set operators between them, and ORDER BY
// and LIMIT.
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
	s := p.setOperations()
	s = p.ordered(s)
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

// commonTable reads one entry of WITH.
func (p *parser) commonTable() *View {
	v := &View{Name: p.name(), Columns: p.names()}
	p.expect("AS")
	v.Query = p.subquery()
	return v
}

// selectBlock reads one operand of a set operator: a query in parentheses, VALUES, or a SELECT up
// to its QUALIFY.
func (p *parser) selectBlock() *Select {
	if p.is("(") {
		return p.subquery()
	}
	s := &Select{Pos: p.pos()}
	if p.accept("VALUES") {
		return p.values(s.Pos)
	}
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
	if s.Grouped = p.accept("GROUP BY"); s.Grouped {
		p.groupBy(s)
	}
	if p.accept("HAVING") {
		s.Having = p.expr()
	}
	named := p.windowClause()
	if p.accept("QUALIFY") {
		s.Qualify = p.expr()
	}
	p.completeFrames(s, named)
	return s
}

// hint reads one hint, such as NAME, NAME(a, b) or NAME('a' = '1d').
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

// star reads * or name.*, and returns nil if neither is next.
func (p *parser) star() *Expr {
	star := &Expr{Kind: Star, Pos: p.pos()}
	if p.peek(1).key == "." && p.peek(2).key == "*" {
		star.Table = p.name()
		p.next()
	}
	if !p.accept("*") {
		return nil
	}
	return star
}

func (p *parser) item() Item {
	if fields := p.fieldsOfRow(); fields != nil {
		return Item{Expr: fields}
	}
	if star := p.star(); star != nil {
		return Item{Expr: star}
	}
	return Item{Expr: p.columnValue(), Alias: p.alias()}
}

func (p *parser) alias() Name {
	if p.accept("AS") || p.atName() {
		return p.name()
	}
	return Name{}
}

// aliased reads one input of FROM with its alias. The input is UNNEST, a window function, a table
// function, a table or a subquery. FOR SYSTEM_TIME AS OF may stand before the alias or after it.
func (p *parser) aliased() *From {
	f := &From{}
	isFunction := p.accept("TABLE (")
	p.refuse(unsupportedInputs)
	switch {
	case !isFunction && p.accept("UNNEST ("):
		f.Unnest = p.expr()
		p.expect(")")
		f.Ordinality = p.accept("WITH ORDINALITY")
	case p.is("TUMBLE ("), p.is("HOP ("), p.is("CUMULATE ("), p.is("SESSION ("):
		p.window(f)
		if isFunction {
			p.expect(")")
		}
	case p.atTableCall():
		f.Call = p.tableCall()
		if isFunction {
			p.expect(")")
		}
	case isFunction:
		f.Unnest = p.tableFunction()
		f.Ordinality = p.accept("WITH ORDINALITY")
	default:
		p.input(f)
		p.recognize(f)
	}
	if p.accept("FOR SYSTEM_TIME AS OF") {
		f.AsOf = p.expr()
	}
	// These words begin the next clause. They are not reserved, and would pass as an alias.
	if p.is("QUALIFY") || p.is("FETCH") || p.is("OFFSET") || p.atWindowClause() {
		return f
	}
	// Refuse the constructs that cannot follow here before reading the alias. Some of them begin
	// with a word that is not reserved, which would otherwise be taken for the alias.
	p.refuse(unsupportedAfterInput)
	p.refuse(unsupportedClauses)
	p.refuse(misplacedRecognize)
	f.Alias = p.alias()
	if f.Alias.Text != "" {
		f.Columns = p.names()
		p.refuse(misplacedRecognize)
	}
	if f.AsOf == nil && p.accept("FOR SYSTEM_TIME AS OF") {
		f.AsOf = p.expr()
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

// window reads TUMBLE(TABLE t, DESCRIPTOR(time), ...) or TUMBLE(t, time, ...), or another window.
func (p *parser) window(f *From) {
	f.Window = &Window{Pos: p.pos(), Kind: p.next().key}
	p.expect("(")
	if p.peek(1).key == "=>" {
		p.namedWindowArguments(f)
		return
	}
	p.windowData(f)
	p.expect(",")
	f.Window.Time = p.descriptor()
	p.expect(",")
	f.Window.Intervals = commaList(p, p.expr)
	p.expect(")")
}

func (p *parser) column() *Expr { return &Expr{Kind: Column, Pos: p.pos(), Name: p.name()} }

// partition reads one column, or several in parentheses.
func (p *parser) partition() []*Expr {
	if !p.accept("(") {
		return []*Expr{p.column()}
	}
	columns := commaList(p, p.column)
	p.expect(")")
	return columns
}
