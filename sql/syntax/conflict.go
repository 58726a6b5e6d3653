package syntax

// DoUpdate is the action in ON CONFLICT DO UPDATE, which is PostgreSQL's. It concerns the row that a
// database has. Flink's actions concern the rows of the query that share a key.
const DoUpdate = "UPDATE"

// ConflictUpdate is the clause ON CONFLICT (Target) DO UPDATE SET ... WHERE. Target and Where are
// optional.
type ConflictUpdate struct {
	Target []Name
	Set    []Assignment
	Where  *Expr
}

// Assignment is an entry of SET.
type Assignment struct {
	Column Name
	Value  *Expr
}

// onConflict reads what follows ON CONFLICT.
func (p *parser) onConflict(s *Insert) {
	at, target := p.pos(), p.names()
	s.OnConflict = Name{Pos: p.pos(), Text: p.peek(1).key}
	switch {
	case p.accept("DO UPDATE SET"):
		s.Update = &ConflictUpdate{Target: target, Set: commaList(p, p.assignment)}
		if p.accept("WHERE") {
			s.Update.Where = p.expr()
		}
	case !p.accept("DO DEDUPLICATE", "DO NOTHING", "DO ERROR"):
		p.fail(s.OnConflict.Pos, "expected DO DEDUPLICATE, DO NOTHING, DO ERROR or DO UPDATE SET; "+
			"without ON CONFLICT, a row replaces the one with the same PRIMARY KEY")
	case target != nil:
		p.fail(at, "only DO UPDATE takes a list of columns; remove it")
	}
}

func (p *parser) assignment() Assignment {
	a := Assignment{Column: p.name()}
	p.expect("=")
	a.Value = p.expr()
	return a
}
