package syntax

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
)

// jsonTest reads what follows IS JSON.
func (p *parser) jsonTest(at Pos, text *Expr) *Expr {
	kind := p.peek(0).key
	if !p.accept("VALUE", "OBJECT", "ARRAY", "SCALAR") {
		kind = "VALUE"
	}
	return p.call(at, "IS JSON", text, constant(at, types.String, kind))
}

// pathCall reads the arguments of JSON_VALUE, JSON_QUERY or JSON_EXISTS. A call with the clause
// WRAPPER, ON EMPTY or ON ERROR becomes a call of JSON_PATH. Its arguments are the text, the path,
// the wanted form of the result (see wrapper), the values for ON EMPTY and ON ERROR, and the names
// of the cases that must fail, such as "EMPTY ERROR". RETURNING puts a conversion around the call.
func (p *parser) pathCall(name token) *Expr {
	at := name.pos
	e := p.call(at, name.key, p.arguments(name.key)...)
	result, wanted := e, strings.TrimPrefix(name.key, "JSON_")
	if name.key == "JSON_QUERY" && p.returnsArray() {
		result, wanted = p.call(at, "JSON_ELEMENTS", e), "ELEMENTS"
	}
	if name.key == "JSON_VALUE" && p.accept("RETURNING") {
		result = p.cast(token{pos: at, key: "TRY_CAST"}, e)
	}
	// The call stays as it is if no clause follows, or if its arguments are not just the text and
	// the path, in which case no clause is allowed.
	if p.is(")") || len(e.Args) != 2 {
		return result
	}

	wanted = p.wrapper(wanted)
	fallbacks := map[string]*Expr{"EMPTY": constant(at, types.Null, "NULL"), "ERROR": constant(at, types.Null, "NULL")}
	var failures []string
	for !p.is(")") && !p.done() {
		value := p.fallback(name.key)
		event := p.peek(1).key
		if name.key == "JSON_EXISTS" || !p.accept("ON EMPTY") {
			p.expect("ON ERROR")
		}
		if value == nil {
			failures = append(failures, event)
		} else {
			fallbacks[event] = value
		}
	}

	// e is overwritten in place, because result may be the conversion of RETURNING, which points to e.
	*e = *p.call(at, "JSON_PATH", e.Args[0], e.Args[1], constant(at, types.String, wanted),
		fallbacks["EMPTY"], fallbacks["ERROR"], constant(at, types.String, strings.Join(failures, " ")))
	// With ERROR ON ERROR, a value that RETURNING cannot convert must fail too, and not become null.
	if result.Kind == Cast && slices.Contains(failures, "ERROR") {
		result.Text = "CAST"
	}
	return result
}

// returnsArray reads the optional RETURNING of JSON_QUERY, and reports whether it has an ARRAY.
func (p *parser) returnsArray() bool {
	if !p.accept("RETURNING") {
		return false
	}

	at, text := p.pos(), types.Of(types.String)
	t := p.dataType()
	if t != text && t != types.ArrayOf(text) {
		p.fail(at, "JSON_QUERY returns STRING or ARRAY<STRING>; convert its result with CAST")
	}
	return t != text
}

// wrapper reads the clause WRAPPER of JSON_QUERY, and returns the wanted form of the result, which
// is the third argument of JSON_PATH. The form is ARRAY for WITH CONDITIONAL WRAPPER and WRAPPED
// for an unconditional one. Otherwise the parameter is returned unchanged. It is VALUE, EXISTS or
// QUERY, from the name of the function, or ELEMENTS for JSON_QUERY with RETURNING ARRAY<STRING>.
func (p *parser) wrapper(wanted string) string {
	switch {
	case wanted != "QUERY" && wanted != "ELEMENTS":
		return wanted
	case p.accept("WITH CONDITIONAL"):
		wanted = "ARRAY"
	case p.accept("WITH UNCONDITIONAL", "WITH"):
		wanted = "WRAPPED"
	case !p.accept("WITHOUT"):
		return wanted
	}

	p.accept("ARRAY")
	p.expect("WRAPPER")
	return wanted
}

// fallback reads the value before ON EMPTY or ON ERROR. It returns nil for ERROR.
func (p *parser) fallback(name string) *Expr {
	switch t := p.peek(0); {
	case p.accept("ERROR"):
	case p.accept("NULL", "UNKNOWN"):
		return constant(t.pos, types.Null, "NULL")
	case name == "JSON_VALUE" && p.accept("DEFAULT"):
		return p.expr()
	case name == "JSON_QUERY" && p.accept("EMPTY ARRAY"):
		return constant(t.pos, types.String, "[]")
	case name == "JSON_QUERY" && p.accept("EMPTY OBJECT"):
		return constant(t.pos, types.String, "{}")
	case name == "JSON_EXISTS" && p.accept("TRUE", "FALSE"):
		return constant(t.pos, types.Boolean, t.key)
	default:
		p.expected(") or a clause such as NULL ON ERROR")
	}
	return nil
}

// jsonListing reads the arguments of JSON_ARRAYAGG. It returns a call whose arguments are a boolean
// that tells whether nulls are written, the value, and the terms of ORDER BY.
func (p *parser) jsonListing(name token) *Expr {
	args, listing := []*Expr{nil, p.expr()}, &Listing{}
	if p.accept("ORDER BY") {
		for _, key := range commaList(p, p.sortKey) {
			args = append(args, key.Expr)
			listing.By = append(listing.By, key.Direction)
		}
	}
	args[0] = p.onNull(name.pos, false)

	e := p.call(name.pos, name.key, args...)
	e.Listing = listing
	return e
}
