package expression

import (
	"slices"

	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"

	"github.com/weirstream/weir/sql/syntax"
)

// The verb match detects patterns in a sequence of records, so its expressions read several records,
// as in price > last(up.price). It rewrites their text: each part that reads a record becomes the name of
// a column in one row. This file locates the names for that, and compiles the rewritten text. Its
// exported names are for Weir's compiler.

// NameSite locates a name that an expression reads, in bytes.
type NameSite struct {
	Name string
	// Start is where the name begins. Member is where b begins in a.b, and 0 without a member.
	// PathEnd is where the name and its members end, without a method: in a.b.c(), it follows b.
	Start, Member, PathEnd int
}

// FindNames returns the names in source that are not functions, members, keys of objects or
// variables of let. The result is nil if source has an invalid token.
func FindNames(source string) (sites []NameSite) {
	tokens, err := lexer.Lex(file.NewSource(source))
	if err != nil {
		return nil
	}
	var offsets []int // the byte offset of each character, and of the end
	for at := range source + " " {
		offsets = append(offsets, at)
	}
	tokens = slices.Concat([]lexer.Token{{}}, tokens, []lexer.Token{{}}) // each name has neighbours
	// bound has the identifiers that do not read the record: the constants, and the variables so
	// far.
	bound := map[string]bool{"true": true, "false": true, "nil": true}
	for i, t := range tokens {
		if t.Is(lexer.Operator, "let") {
			bound[tokens[i+1].Value] = true
		}
		if !t.Is(lexer.Identifier) || bound[t.Value] || !readsName(tokens[i-1], tokens[i+1]) {
			continue
		}
		site, last := NameSite{Name: t.Value, Start: offsets[t.From]}, i
		if startsMember(tokens[i+1:]) {
			site.Member = offsets[tokens[i+2].From]
		}
		// Each member takes two tokens, a dot and a name. A name before a parenthesis is a method.
		for startsMember(tokens[last+1:]) && !tokens[last+3].Is(lexer.Bracket, "(") {
			last += 2
		}
		site.PathEnd = offsets[tokens[last].From] + len(tokens[last].Value)
		sites = append(sites, site)
	}
	return sites
}

func startsMember(tokens []lexer.Token) bool {
	return tokens[0].Is(lexer.Operator, ".", "?.") && tokens[1].Is(lexer.Identifier)
}

// readsName reports whether an identifier between two tokens stands for a value. It does not if it
// is a key as in {a: 1}, a member as in x.a, the name in #index, or a function.
func readsName(before, after lexer.Token) bool {
	isKey := after.Is(lexer.Operator, ":") && (before.Is(lexer.Bracket, "{") || before.Is(lexer.Operator, ","))
	return !isKey && !before.Is(lexer.Operator, ".", "?.", "#") && !after.Is(lexer.Bracket, "(")
}

// SQLNames returns the fields that the form sql("...") names, and reports whether source has that form.
func SQLNames(source string) (names []string, isSQL bool) {
	text, isSQL := SQLText(source)
	if !isSQL {
		return nil, false
	}
	root, fault := syntax.ParseExpr(syntax.Source(text))
	for open := []*syntax.Expr{root}; fault == nil && len(open) > 0; open = append(open[1:], open[0].Args...) {
		if open[0].Kind == syntax.Column {
			names = append(names, open[0].Name.Text)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), true
}

// CompileRewritten compiles text, which was derived from written, the expression as the user wrote
// it. An error at run time quotes written. now() and secrets are refused.
func (s *Scope) CompileRewritten(text, written string) (*Program, error) {
	if calls := FindCalls(text, func(c CallSite) bool { return c.Name == "now" || isSecret(c.Name) }); calls != nil {
		return nil, &CompileError{Line: 1, Column: 1, Message: calls[0].Name + "() cannot be used here; use it in a map"}
	}
	s.SkipSecrets()
	// No release has compared the times of these expressions as text; see time_types.go.
	s.CompareAsTimes(func(Comparison) bool { return true })
	p, err := s.Compile(text)
	if err == nil {
		p.source = written
	}
	return p, err
}
