package syntax

import (
	"slices"
	"strings"
)

const (
	// MaxScript limits a script or an expression, in bytes.
	MaxScript = 1 << 20
	// maxDepth limits nested queries and expressions, and chains of operators.
	maxDepth = 200
	// maxCanonicalDepth leaves room for the casts and parentheses of a canonical text.
	maxCanonicalDepth = 16 * maxDepth
)

// reserved are the words that are names only in quotes. Canonical texts quote them, and checkpoints
// store those texts, so the list must not change.
var reserved = wordSet(`ALL AND AS BETWEEN BY CASE CREATE CROSS DISTINCT ELSE END EXCEPT EXISTS FALSE FOR FROM FULL
	GROUP HAVING IN INNER INSERT INTERSECT IS JOIN LEFT LIKE LIMIT NATURAL NOT NULL ON OR ORDER RIGHT SELECT TABLE THEN
	TRUE UNION USING WHEN WHERE WITH`)

func wordSet(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// parser keeps its first error, and then sees only the end of the text. Its methods therefore return
// no errors, and their results are meaningless but not nil after one.
type parser struct {
	tokens []token
	// at is the index of the next token.
	at int
	// depth is the current nesting, and limit the greatest that is allowed.
	depth, limit int
	err          *Error
	// namespace tracks the catalogs and databases that the script creates and uses.
	namespace namespace
	// functions has the functions that the script has declared so far, by their names in upper case.
	functions map[string]*Function
	// sites labels the calls of functions such as RAND(), so that two calls stay distinct.
	sites callSites
	// lengths, timeDigits and singles collect those fields of a ColumnDef while its type is read.
	lengths, timeDigits []int
	singles             []bool
	digits              Digits
}

func newParser(text Source, limit int) *parser {
	if len(text) > MaxScript {
		return &parser{tokens: []token{{}}, err: Errorf(0, "the SQL text is larger than 1MiB; split it into several jobs")}
	}
	tokens, err := lex(string(text))
	return &parser{tokens: tokens, limit: limit, err: err, namespace: newNamespace(), functions: map[string]*Function{}}
}

// Parse returns the statements of a script, or its first error. For a STATEMENT SET, the result has
// the INSERT statements inside it.
func Parse(text Source) ([]Statement, *Error) { return ParseWith(text, &Digits{Keep: true}) }

// ParseWith is Parse with a choice: digits.Keep says whether a type such as TIMESTAMP(6) keeps its
// digits beyond milliseconds. ParseWith sets digits.Matter if that choice has affected a type.
func ParseWith(text Source, digits *Digits) ([]Statement, *Error) {
	p := newParser(text, maxDepth)
	p.digits = *digits
	var list []Statement
	for !p.done() {
		if p.accept(";") {
			continue
		}
		list = append(list, p.statement()...)
		if !p.done() && !p.is(";") {
			p.expected("a semicolon or the end of the script")
		}
	}
	if p.err != nil {
		return nil, p.err
	}
	*digits = p.digits
	return list, nil
}

// ParseExpr parses one expression.
func ParseExpr(text Source) (*Expr, *Error) {
	p := newParser(text, maxCanonicalDepth)
	e := p.expr()
	if !p.done() {
		p.expected("the end of the expression")
	}
	return e, p.err
}

// peek returns a token without consuming it; peek(0) is the next one. After an error, and beyond
// the last token, it returns the endToken.
func (p *parser) peek(ahead int) token {
	if p.err != nil || p.at+ahead >= len(p.tokens) {
		return p.tokens[len(p.tokens)-1]
	}
	return p.tokens[p.at+ahead]
}

func (p *parser) next() token {
	t := p.peek(0)
	p.at++
	return t
}

func (p *parser) pos() Pos { return p.peek(0).pos }

func (p *parser) done() bool { return p.peek(0).kind == endToken }

// is reports whether the next tokens are the words and symbols of phrase, which spaces separate.
func (p *parser) is(phrase string) bool {
	for i := 0; phrase != ""; i++ {
		var key string
		key, phrase, _ = strings.Cut(phrase, " ")
		if p.peek(i).key != key {
			return false
		}
	}
	return true
}

// accept consumes the first of the phrases that comes next, and reports whether there is one.
func (p *parser) accept(phrases ...string) bool {
	i := slices.IndexFunc(phrases, p.is)
	if i >= 0 {
		p.at += strings.Count(phrases[i], " ") + 1
	}
	return i >= 0
}

func (p *parser) expect(phrase string) {
	if !p.accept(phrase) {
		p.expected(phrase)
	}
}

func (p *parser) expected(what string) { p.fail(p.pos(), "expected %s, found %s", what, p.peek(0)) }

func (p *parser) fail(at Pos, format string, args ...any) {
	if p.err == nil {
		p.err = Errorf(at, format, args...)
	}
}

// enter counts a level of recursion, which leave ends.
func (p *parser) enter() {
	p.depth++
	p.checkDepth(p.depth)
}

func (p *parser) leave() { p.depth-- }

func (p *parser) checkDepth(depth int) {
	if depth > p.limit {
		p.fail(p.pos(), "more than %d levels are nested or chained; use views, or IN in place of many ORs", p.limit)
	}
}

func (p *parser) atName() bool {
	t := p.peek(0)
	return t.kind == quotedToken || t.kind == wordToken && !reserved[t.key]
}

func (p *parser) name() Name { return p.nameAs("a name") }

// nameAs reads a name. what says in an error what may stand here.
func (p *parser) nameAs(what string) Name {
	switch t := p.peek(0); {
	case reserved[t.key]:
		p.fail(t.pos, "expected %s, found the reserved word %s; as a name, write `%s`", what, t.key, t.text)
	case !p.atName():
		p.expected(what)
	}
	t := p.next()
	return Name{Pos: t.pos, Text: t.text, Quoted: t.kind == quotedToken}
}

// names reads a list in parentheses, if one follows.
func (p *parser) names() (names []Name) {
	if p.accept("(") {
		names = commaList(p, p.name)
		p.expect(")")
	}
	return names
}

// text reads a string literal, and returns its content.
func (p *parser) text() string {
	if p.peek(0).kind != stringToken {
		p.fail(p.pos(), "expected a string in single quotes")
	}
	return p.next().text
}

func commaList[T any](p *parser, element func() T) []T {
	list := []T{element()}
	for p.accept(",") {
		list = append(list, element())
	}
	return list
}
