package syntax

import "github.com/weirstream/weir/internal/contracts/implied"

// In an Expr of the kind Subquery, Text tells how the rows of the query are used. It is one of
// these constants, or a comparison operator. x < ANY (SELECT ...) has the Text "<", and x in Args.
// IN is stored as = ANY, and x < ALL (...) as NOT (x >= ANY (...)).
const (
	Scalar = "SELECT"
	Exists = "EXISTS"
	// AsArray is ARRAY(SELECT ...), which always has the kind ArrayQuery; see subqueryExpr.
	AsArray = "ARRAY"
)

var opposites = map[string]string{"=": "<>", "<>": "=", "<": ">=", "<=": ">", ">": "<=", ">=": "<"}

var (
	queryStarts = wordSet("SELECT WITH VALUES")
	// afterQuery has the tokens that can follow a query in parentheses within a larger query.
	afterQuery = wordSet(") UNION EXCEPT INTERSECT ORDER LIMIT FETCH OFFSET")
)

// atSubquery reports whether a query in parentheses starts at the token ahead. That holds for
// ((SELECT 1) UNION ALL SELECT 2), but not for ((SELECT 1) + 2) or ((SELECT 1) a CROSS JOIN b).
func (p *parser) atSubquery(ahead int) bool {
	leading := 0
	for leading <= maxDepth && p.peek(ahead+leading).key == "(" {
		leading++
	}
	if leading == 0 || !queryStarts[p.peek(ahead+leading).key] {
		return false
	}
	// The innermost leading parenthesis opens a query. Each one around it does too, unless the token
	// after the inner query shows an expression or a join. leading counts the leading parentheses
	// that are still open, and open counts all open ones.
	for i, open := ahead+leading, leading; leading > 1 && p.peek(i).kind != endToken; i++ {
		switch p.peek(i).key {
		case "(":
			open++
		case ")":
			open--
		}
		if open < leading && !afterQuery[p.peek(i+1).key] {
			return false
		}
		leading = min(leading, open)
	}
	return true
}

// subqueryExpr reads a query in parentheses. text is Scalar, Exists, AsArray or a comparison
// operator, and operands has the left side of that comparison.
//
// The result has the kind ArrayQuery, which needs no join, if the whole FROM of the query is UNNEST
// of an array. That array must be computed from a column, unless the query stands in ARRAY(...).
func (p *parser) subqueryExpr(at Pos, text string, operands ...*Expr) *Expr {
	// (a, b) IN (SELECT ...) has the operands a and b.
	if len(operands) == 1 && operands[0].Kind == Call && operands[0].Text == "ROW" && text == "=" {
		operands = operands[0].Args
	}
	kind, query := Subquery, p.subquery()
	switch array := unnested(query); {
	case array.Contains(readsRow), array != nil && text == AsArray:
		kind = ArrayQuery
		operands = append([]*Expr{array}, operands...)
	case text == AsArray:
		p.fail(at, "ARRAY(SELECT ...) reads only FROM UNNEST(array); for a table, write (SELECT ARRAY_AGG(x) FROM ...)")
	}
	e := p.call(at, text, operands...)
	e.Kind, e.Query = kind, query
	if text == "=" { // IN finds its rows as the key of a join does
		e.NaNRule = implied.NaNGreatest
	}
	return e
}

// unnested returns the argument of UNNEST if that is the whole FROM of s, and otherwise nil.
// From.Unnest also holds the call of a table function in TABLE(...), which has InFrom set and does
// not count.
func unnested(s *Select) *Expr {
	if f := s.From; f != nil && f.Unnest != nil && !f.Unnest.InFrom && f.AsOf == nil {
		return f.Unnest
	}
	return nil
}

// readsRow reports whether e names a column. CURRENT_TIME and LOCALTIME without a table do not
// count: they are parsed as names, but are functions without parentheses.
func readsRow(e *Expr) bool {
	return IsColumnName(e) && (e.Table.Text != "" || MatchNames(e.Name, []string{"CURRENT_TIME", "LOCALTIME"}) == nil)
}

// quantified reads ANY, SOME or ALL with a subquery after the operator op. It returns nil if
// something else follows.
func (p *parser) quantified(op token, left *Expr) *Expr {
	switch {
	case opposites[op.key] == "" || !p.atSubquery(1):
	case p.accept("ANY", "SOME"):
		return p.subqueryExpr(op.pos, op.key, left)
	case p.accept("ALL"):
		violated := p.subqueryExpr(op.pos, opposites[op.key], left)
		// x < NaN and x >= NaN are both false, so the opposite alone would not find that row.
		if op.key != "=" && op.key != "<>" {
			violated.NaNRule = implied.NaNHolds
		}
		return p.call(op.pos, "NOT", violated)
	}
	return nil
}

// parenthesized reads the rest of an expression in parentheses, or of a row such as (a, b).
func (p *parser) parenthesized(at Pos) *Expr {
	e := p.expr()
	if !p.accept(",") {
		p.expect(")")
		return e
	}
	values := append([]*Expr{e}, commaList(p, p.expr)...)
	p.expect(")")
	if len(values) == 2 && p.accept("OVERLAPS (") {
		values = append(values, commaList(p, p.expr)...)
		p.expect(")")
		return p.call(at, "OVERLAPS", values...)
	}
	return p.call(at, "ROW", values...)
}
