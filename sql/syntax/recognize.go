package syntax

import "github.com/weirstream/weir/internal/formats/rowpattern"

// Recognize is MATCH_RECOGNIZE.
type Recognize struct {
	Pos       Pos
	Partition []*Expr
	By        []SortKey
	// Each of Measures and Define has an alias.
	Measures, Define []Item
	// Timeouts is true for SHOW TIMEOUT MATCHES.
	Timeouts bool
	// Skip is the strategy of AFTER MATCH SKIP, spelled as the verb match of a pipeline file spells
	// it, such as past_last. SkipTo is the variable of TO FIRST or TO LAST.
	Skip   string
	SkipTo Name
	// Pattern has the placeholder v in place of each variable. Variables has the real names, in the
	// order in which they appear in the pattern.
	Pattern   rowpattern.Pattern
	Variables []Name
	// Within is nil, and Limit is 0, without that clause.
	Within *Expr
	Limit  int
}

var misplacedRecognize = []construct{
	{"MATCH_RECOGNIZE (", "MATCH_RECOGNIZE after an alias or a function", "put it directly after a table or a subquery"},
}

// recognize reads MATCH_RECOGNIZE (...) after the input f, if it follows.
func (p *parser) recognize(f *From) {
	r := &Recognize{Pos: p.pos(), Skip: "to_next"}
	if !p.accept("MATCH_RECOGNIZE (") {
		return
	}
	if p.accept("PARTITION BY") {
		r.Partition = commaList(p, p.column)
	}
	p.expect("ORDER BY")
	r.By = commaList(p, p.sortKey)
	if p.accept("MEASURES") {
		r.Measures = commaList(p, p.measure)
	}
	if p.is("ALL ROWS") {
		p.unsupported("ALL ROWS PER MATCH", "use ONE ROW PER MATCH")
	}
	r.Timeouts = p.accept("ONE ROW PER MATCH") && p.accept("SHOW TIMEOUT MATCHES")
	if p.accept("AFTER MATCH SKIP") {
		r.Skip, r.SkipTo = p.skipStrategy()
	}
	p.rowPattern(r)
	if p.accept("WITHIN") {
		r.Within = p.expr()
	}
	if p.accept("LIMIT") {
		r.Limit = p.integer("number of partial matches", 1, rowpattern.MaxPartial)
		p.expect("PARTIAL MATCHES")
	}
	if p.is("SUBSET") {
		p.unsupported("SUBSET", "combine the values of its variables in an expression")
	}
	p.expect("DEFINE")
	r.Define = commaList(p, p.definition)
	p.expect(")")
	f.Recognize = r
}

// measure reads one entry of MEASURES. FINAL and RUNNING are not reserved, so they count as
// keywords only before a call, as in FINAL LAST(A.price).
func (p *parser) measure() Item {
	if p.peek(1).kind == wordToken && !reserved[p.peek(1).key] && p.peek(2).key == "(" {
		// Weir computes the measures only at the last row of a match, where both words mean the
		// same.
		p.accept("FINAL", "RUNNING")
	}
	e := p.expr()
	p.expect("AS")
	return Item{Expr: e, Alias: p.name()}
}

func (p *parser) definition() Item {
	name := p.name()
	p.expect("AS")
	return Item{Alias: name, Expr: p.expr()}
}

func (p *parser) skipStrategy() (strategy string, variable Name) {
	switch {
	case p.accept("PAST LAST ROW"):
		return "past_last", Name{}
	case p.accept("TO NEXT ROW"):
		return "to_next", Name{}
	case p.accept("TO FIRST"):
		return "to_first", p.name()
	case !p.accept("TO LAST", "TO"):
		p.expected("PAST LAST ROW, TO NEXT ROW, TO FIRST or TO LAST")
	}
	return "to_last", p.name()
}

// rowPattern reads PATTERN (...). Package rowpattern parses the tokens, with the placeholder v for
// each variable. The real names go to r.Variables.
func (p *parser) rowPattern(r *Recognize) {
	p.expect("PATTERN (")
	var texts []string
	// places has the position of each token and of the closing parenthesis, for an error.
	places := []Pos{p.pos()}
	for ; !p.done() && !p.is(")"); places = append(places, p.pos()) {
		switch kind := p.peek(0).kind; {
		case p.is("PERMUTE ("):
			p.unsupported("PERMUTE", "write a query for each order")
		case kind == numberToken, kind == symbolToken:
			texts = append(texts, p.next().text)
		default:
			texts, r.Variables = append(texts, "v"), append(r.Variables, p.nameAs("a pattern variable"))
		}
	}
	var err *rowpattern.Error
	if r.Pattern, err = rowpattern.Parse(texts); err != nil {
		p.fail(places[err.Token], "%v", err)
	}
	p.expect(")")
}
