package syntax

import (
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
)

// function reads a call. Keywords between arguments count as commas, and a unit becomes a string, so
// EXTRACT(DAY FROM t) is EXTRACT('DAY', t).
func (p *parser) function() (e *Expr) {
	t := p.next()
	t.key = p.functionName(t)
	p.expect("(")
	if f := p.functions[t.key]; f != nil {
		return p.userCall(t.pos, f)
	}

	switch t.key {
	// The implied casts are those that SQL adds by itself. Canonical texts spell them out.
	case "CAST", "TRY_CAST", implied.Cast, implied.LenientCast:
		arg := p.expr()
		p.expect("AS")
		e = p.cast(t, arg)
		p.expect(")")
		return e
	case "JSON_OBJECT", "JSON_ARRAY":
		e = p.document(t)
	case "JSON_VALUE", "JSON_QUERY", "JSON_EXISTS":
		e = p.pathCall(t)
	case "JSON_ARRAYAGG":
		e = p.jsonListing(t)
	case "JSON_OBJECTAGG":
		e = p.document(t)
		e.Listing = &Listing{}
	case "LISTAGG", "STRING_AGG", "ARRAY_AGG", "COLLECT":
		return p.afterCall(p.listing(t))
	case "TRIM":
		e = p.trim(t.pos)
	default:
		distinct := !p.accept("ALL") && p.accept("DISTINCT")
		e = p.call(t.pos, t.key, p.arguments(t.key)...)
		e.Distinct = distinct
		e.Site = p.sites.next(t.key) // tells apart the calls of a function such as RAND()
	}
	p.refuse(unsupportedInCall)
	p.expect(")")
	return p.afterCall(e)
}

// functionName returns the name of the function that t names, in upper case. A quoted name counts
// only if the script has declared that function, or if it would be a valid name without quotes. So
// `+`(a, b) does not call the operator. For any other quoted name the result is "".
func (p *parser) functionName(t token) string {
	name := strings.ToUpper(t.text)
	isWord := strings.TrimLeftFunc(name, continuesWord) == "" && mayNameFunction(name)
	if t.kind == quotedToken && (isWord || p.functions[name] != nil) {
		return name
	}
	return t.key
}

// mayNameFunction reports whether an unquoted word can name a function. LEFT and RIGHT are reserved
// for joins, but are string functions too.
func mayNameFunction(word string) bool { return !reserved[word] || word == "LEFT" || word == "RIGHT" }

// atFunction reports whether a call comes next.
func (p *parser) atFunction() bool {
	t := p.peek(0)
	return p.peek(1).key == "(" &&
		(t.kind == wordToken && mayNameFunction(t.key) || t.kind == quotedToken && p.functionName(t) != "")
}

// afterCall reads the clauses that follow the arguments of e.
func (p *parser) afterCall(e *Expr) *Expr {
	if p.accept("FILTER (") {
		p.expect("WHERE")
		e.Filter = p.expr()
		p.expect(")")
	}
	p.overClause(e)
	p.refuse(unsupportedAfterCall)
	return e
}

// arguments reads the arguments of a call, up to its closing parenthesis. Some functions take
// keywords in place of commas, as in SUBSTRING(s FROM 2 FOR 3).
func (p *parser) arguments(function string) (args []*Expr) {
	if function == "COUNT" || p.is("*") {
		if star := p.star(); star != nil {
			return []*Expr{star}
		}
	}
	if p.is(")") {
		return nil
	}
	var keywords []string
	switch function {
	case "EXTRACT", "TIMESTAMPADD", "TIMESTAMPDIFF":
		args, keywords = []*Expr{p.unit()}, []string{"FROM"}
	case "POSITION":
		args, keywords = []*Expr{p.above(predicateLevel)}, []string{"IN", "FROM"}
	case "SUBSTRING":
		args, keywords = []*Expr{p.expr()}, []string{"FROM", "FOR"}
	case "OVERLAY":
		args, keywords = []*Expr{p.expr()}, []string{"PLACING", "FROM", "FOR"}
	case "FLOOR", "CEIL", "CEILING":
		args = []*Expr{p.expr()}
		if p.accept("TO") {
			return append(args, p.unit())
		}
	default:
		args = []*Expr{p.expr()}
	}
	for i := 0; p.accept(",") || i < len(keywords) && p.accept(keywords[i]); i++ {
		args = append(args, p.expr())
	}
	return args
}

// unit reads a unit of time, with or without quotes, and returns its name as a string literal.
func (p *parser) unit() *Expr {
	if kind := p.peek(0).kind; kind != wordToken && kind != stringToken {
		p.expected("a unit such as DAY")
	}
	t := p.next()
	return constant(t.pos, types.String, types.UnitName(t.text))
}

// trim reads the arguments of TRIM, and returns TRIM, LTRIM or RTRIM with the text first.
func (p *parser) trim(at Pos) *Expr {
	name := "TRIM"
	switch {
	// Before :: or ), a word such as LEADING is the name of a column, and not a keyword.
	case p.peek(1).key == "::", p.peek(1).key == ")", p.accept("BOTH"):
	case p.accept("LEADING"):
		name = "LTRIM"
	case p.accept("TRAILING"):
		name = "RTRIM"
	}
	if p.accept("FROM") {
		return p.call(at, name, p.expr())
	}
	args := commaList(p, p.expr)
	if p.accept("FROM") {
		args = append([]*Expr{p.expr()}, args...)
	}
	return p.call(at, name, args...)
}
