package syntax

import "github.com/weirstream/weir/internal/facts/types"

// The precedences, from the loosest to the tightest.
const (
	orLevel = iota + 1
	andLevel
	notLevel
	isLevel
	comparisonLevel
	predicateLevel
	sumLevel
	productLevel
	signLevel
	postfixLevel
)

// levels has the precedence of each token that can follow an operand. After an operand, NOT can
// only begin a predicate such as NOT IN or NOT LIKE, so it has predicateLevel here, not notLevel.
var levels = map[string]int{
	"OR": orLevel, "AND": andLevel, "IS": isLevel,
	"=": comparisonLevel, "<>": comparisonLevel, "!=": comparisonLevel,
	"<": comparisonLevel, "<=": comparisonLevel, ">": comparisonLevel, ">=": comparisonLevel,
	"NOT": predicateLevel, "IN": predicateLevel, "BETWEEN": predicateLevel, "LIKE": predicateLevel,
	"ILIKE": predicateLevel,
	"+":     sumLevel, "-": sumLevel, "*": productLevel, "/": productLevel, "%": productLevel, "||": productLevel,
	"::": postfixLevel, "->>": postfixLevel, "[": postfixLevel, ".": postfixLevel,
}

// level returns the precedence of the operator that comes next, or 0.
func (p *parser) level() int {
	if p.is("SIMILAR TO") { // without TO, SIMILAR is an identifier, so it is not in levels
		return predicateLevel
	}
	return levels[p.peek(0).key]
}

func (p *parser) expr() *Expr { return p.above(0) }

// above reads an expression whose operators bind tighter than level.
func (p *parser) above(level int) *Expr {
	p.enter()
	defer p.leave()
	e := p.prefixed()
	for {
		p.refuse(unsupportedOperators)
		if p.level() <= level {
			return e
		}
		e = p.operator(e)
	}
}

// call returns the call of a function or an operator. It fails if the tree gets too high, which a
// chain such as a + b + c can cause without any recursion of the parser.
func (p *parser) call(at Pos, name string, args ...*Expr) *Expr {
	e := &Expr{Kind: Call, Pos: at, Text: name, Args: args}
	for _, arg := range args {
		e.height = max(e.height, arg.height+1)
	}
	p.checkDepth(e.height)
	return e
}

// cast reads the type to which arg is converted. t is the token of the conversion, such as CAST or
// ::. A Type keeps no length, so for a type such as VARCHAR(3) the result is the cast inside a call
// that cuts or pads the value.
func (p *parser) cast(t token, arg *Expr) *Expr {
	e := p.call(t.pos, t.key, arg)
	typeName, hasLength, length := p.peek(0), p.peek(1).key == "(", p.peek(2)
	e.Kind, e.Type = Cast, p.dataType()
	if hasLength && (e.Type.Kind == types.String || e.Type.Kind == types.Bytes) {
		return p.withLength(e, typeName, length)
	}
	return e
}

// prefixed reads an operand with its prefix operators: NOT, - and +.
func (p *parser) prefixed() *Expr {
	switch at := p.pos(); {
	case p.accept("NOT"):
		return p.call(at, "NOT", p.above(notLevel))
	// A minus before a number is part of the literal. Otherwise the lowest BIGINT could not be
	// written, because its digits without the sign are too large for a BIGINT.
	case p.peek(1).kind == numberToken && p.accept("-"):
		return p.number(at, "-"+p.next().text)
	case p.is("-"), p.is("+"):
		return p.call(at, p.next().key, p.above(signLevel))
	}
	return p.operand()
}

// operator reads the operator after the operand left, and its further operands.
func (p *parser) operator(left *Expr) *Expr {
	if p.level() == predicateLevel {
		return p.negatable(left, p.predicate)
	}
	t := p.next()
	switch t.key {
	case "IS":
		return p.negatable(left, p.test)
	case "::":
		return p.cast(t, left)
	case "[", ".":
		return p.part(t, left)
	case "!=":
		t.key = "<>"
	}
	if e := p.quantified(t, left); e != nil {
		return e
	}
	return p.call(t.pos, t.key, left, p.above(levels[t.key]))
}

// negatable reads an optional NOT, as in IS NOT NULL or NOT IN, and then calls rest.
func (p *parser) negatable(left *Expr, rest func(left *Expr) *Expr) *Expr {
	if at := p.pos(); p.accept("NOT") {
		return p.call(at, "NOT", rest(left))
	}
	return rest(left)
}

// test reads what follows IS or IS NOT.
func (p *parser) test(left *Expr) *Expr {
	switch t := p.peek(0); {
	case p.accept("NULL", "UNKNOWN"):
		return p.call(t.pos, "IS NULL", left)
	case p.accept("TRUE", "FALSE"):
		return p.call(t.pos, "IS "+t.key, left)
	case p.accept("JSON"):
		return p.jsonTest(t.pos, left)
	case p.accept("DISTINCT FROM"):
		return p.call(t.pos, "IS DISTINCT FROM", left, p.above(comparisonLevel))
	}
	p.expected("NULL, TRUE, FALSE or DISTINCT FROM")
	return left
}

// predicate reads IN, BETWEEN, LIKE, ILIKE or SIMILAR TO after the operand left.
func (p *parser) predicate(left *Expr) *Expr {
	t, args := p.peek(0), []*Expr{left}
	switch {
	case p.atSubquery(1) && p.accept("IN"):
		return p.subqueryExpr(t.pos, "=", left)
	case p.accept("IN"):
		p.expect("(")
		args = append(args, commaList(p, p.expr)...)
		p.expect(")")
	case p.accept("BETWEEN"):
		// Before ::, the word SYMMETRIC or ASYMMETRIC is the name of a field in a canonical text.
		if p.peek(1).key != "::" && !p.accept("ASYMMETRIC") && p.accept("SYMMETRIC") {
			t.key = BetweenSymmetric
		}
		args = append(args, p.above(predicateLevel))
		p.expect("AND")
		args = append(args, p.above(predicateLevel))
	case p.accept("LIKE", "ILIKE", "SIMILAR TO"):
		if t.key == "SIMILAR" {
			t.key = "SIMILAR TO"
		}
		args = append(args, p.above(predicateLevel))
		if p.accept("ESCAPE") {
			args = append(args, p.above(predicateLevel))
		}
	default:
		p.expected("IN, BETWEEN or LIKE")
	}
	return p.call(t.pos, t.key, args...)
}

// operand reads a literal, a subquery, an expression in parentheses, a constructor, a CASE, a call
// or the name of a column.
func (p *parser) operand() *Expr {
	p.refuse(unsupportedOperands)
	if e := p.literal(); e != nil {
		return e
	}
	t := p.peek(0)
	switch {
	case p.atSubquery(0):
		return p.subqueryExpr(t.pos, Scalar)
	case p.accept("EXISTS"):
		return p.subqueryExpr(t.pos, Exists)
	case p.is("ARRAY ( SELECT"):
		return p.subqueryExpr(p.next().pos, AsArray)
	case p.accept("("):
		// Units may follow the parentheses, as in (later - earlier) DAY TO SECOND.
		return p.distance(p.parenthesized(t.pos))
	case p.is("ARRAY ["), p.is("MAP ["):
		return p.constructor()
	case p.accept("CASE"):
		return p.choice(t.pos)
	case p.atClock(): // a function without parentheses, such as CURRENT_TIMESTAMP
		return p.call(t.pos, p.next().key)
	case p.atFunction():
		return p.function()
	}
	return p.columnReference()
}

func (p *parser) columnReference() *Expr {
	e := &Expr{Kind: Column, Pos: p.pos(), Name: p.nameAs("an expression")}
	if p.accept(".") {
		e.Table = e.Name
		e.Name = p.name()
	}
	return e
}

// choice reads the rest of a CASE, and returns a call. Its arguments are the pairs of WHEN and
// THEN, and then the value of ELSE. CASE x WHEN ... becomes a call of "CASE OF", with x before the
// pairs. If one of its WHENs lists several values, it becomes a call of CaseIn.
func (p *parser) choice(at Pos) *Expr {
	name := "CASE"
	var args []*Expr
	if !p.is("WHEN") {
		name, args = "CASE OF", append(args, p.expr())
	}
	p.expect("WHEN")
	var lists [][]*Expr
	for more := true; more; more = p.accept("WHEN") {
		values := []*Expr{p.expr()}
		if name != "CASE" && p.accept(",") {
			name, values = CaseIn, append(values, commaList(p, p.expr)...)
		}
		p.expect("THEN")
		lists, args = append(lists, values), append(args, values[0], p.expr())
	}
	if name == CaseIn {
		// args[0] is the operand, so args[1+2*i] is the value of the i-th WHEN.
		for i, values := range lists {
			args[1+2*i] = p.call(values[0].Pos, "ROW", values...)
		}
	}
	otherwise := constant(at, types.Null, "NULL")
	if p.accept("ELSE") {
		otherwise = p.expr()
	}
	p.expect("END")
	return p.call(at, name, append(args, otherwise)...)
}
