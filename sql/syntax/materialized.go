package syntax

// Index is CREATE INDEX. Its name has no meaning, and is not kept.
type Index struct {
	On      Name
	Columns []Name
}

func (*Index) statement() {}

// createMaterializedView reads what follows CREATE MATERIALIZED VIEW.
func (p *parser) createMaterializedView() *View {
	v := &View{Materialized: true, IfNotExists: p.accept("IF NOT EXISTS"), Name: p.tableName()}
	if p.accept("(") {
		for more := true; more; more = p.accept(",") {
			p.viewElement(v)
		}
		p.expect(")")
	}
	p.comment()
	v.Options = p.withOptions()
	if v.PrimaryKey != nil && v.Options == nil {
		p.fail(p.pos(), "a view with a PRIMARY KEY needs WITH ('topic' = '...')")
	}
	p.expect("AS")
	v.Query = p.query()
	return v
}

// viewElement reads the name of a column, or the PRIMARY KEY.
func (p *parser) viewElement(v *View) {
	if v.PrimaryKey == nil && p.accept("PRIMARY KEY (") {
		v.PrimaryKey = commaList(p, p.name)
		p.expect(")")
		p.accept("NOT ENFORCED")
		return
	}
	v.Columns = append(v.Columns, p.name())
}

func (p *parser) createIndex() *Index {
	p.accept("IF NOT EXISTS")
	if !p.is("ON") {
		p.name()
	}
	p.expect("ON")
	index := &Index{On: p.tableName()}
	p.expect("(")
	index.Columns = commaList(p, p.indexColumn)
	p.expect(")")
	return index
}

func (p *parser) indexColumn() Name {
	name := p.name()
	p.accept("ASC")
	switch {
	case p.is("DESC"):
		p.fail(p.pos(), "an index serves both directions; remove DESC, and read with order=desc")
	case p.is("("):
		p.fail(name.Pos, "an index takes only columns; select the expression in the view, and give it a name")
	}
	return name
}
