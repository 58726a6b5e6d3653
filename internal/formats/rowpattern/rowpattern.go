// Package rowpattern parses patterns of records, such as "failed{3,} success". The verb match and
// MATCH_RECOGNIZE share this syntax and these limits.
package rowpattern

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// Unbounded is the Max of a step without an upper bound.
	Unbounded = math.MaxInt32
	// MaxOffset limits how far a reference reaches from the first or the last record of a variable.
	MaxOffset = 100
	// MaxPartial is the highest limit for the partial matches of one key.
	MaxPartial = 100_000

	// maxSteps limits the steps of a pattern, and maxCount the numbers in a quantifier.
	maxSteps, maxCount = 32, 1_000_000
)

// Step is a variable with its quantifier.
type Step struct {
	// Variable matches from Min to Max records. A Reluctant step, such as A+?, prefers fewer
	// records.
	Variable  string
	Min, Max  int
	Reluctant bool
}

// Pattern is a sequence of steps.
type Pattern []Step

// Variables returns the different variables in the order of their first steps.
func (p Pattern) Variables() (names []string) {
	for _, s := range p {
		if !slices.Contains(names, s.Variable) {
			names = append(names, s.Variable)
		}
	}
	return names
}

// String returns the canonical text. Checkpoints store it, so its form must not change.
func (p Pattern) String() string {
	texts := make([]string, len(p))
	for i, s := range p {
		texts[i] = s.Variable + s.quantifier()
		if s.Reluctant {
			texts[i] += "?"
		}
	}
	return strings.Join(texts, " ")
}

var shorthands = map[string][2]int{"*": {0, Unbounded}, "+": {1, Unbounded}, "?": {0, 1}}

// quantifier returns the shortest spelling of the bounds, which is "" for exactly one record.
func (s Step) quantifier() string {
	for symbol, bounds := range shorthands {
		if bounds == [2]int{s.Min, s.Max} {
			return symbol
		}
	}
	switch s.Max {
	case 1:
		return ""
	case s.Min:
		return fmt.Sprintf("{%d}", s.Min)
	case Unbounded:
		return fmt.Sprintf("{%d,}", s.Min)
	}
	return fmt.Sprintf("{%d,%d}", s.Min, s.Max)
}

// Error is a mistake in a pattern.
type Error struct {
	// Token is the index of the token at fault, or the number of tokens if one is missing.
	Token   int
	Message string
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

var (
	token = regexp.MustCompile(`\w+|\S`)
	name  = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// Tokens splits a text into names, numbers and single symbols.
func Tokens(text string) []string { return token.FindAllString(text, -1) }

// parser keeps its first error.
type parser struct {
	tokens []string
	at     int
	err    *Error
}

// Parse returns the pattern that the tokens spell.
func Parse(tokens []string) (pattern Pattern, _ *Error) {
	p := parser{tokens: tokens}
	for p.at < len(tokens) && p.err == nil {
		if len(pattern) == maxSteps {
			p.fail("a pattern may have %d steps; repeat a variable with a quantifier such as {5}", maxSteps)
		}
		pattern = append(pattern, p.step())
	}
	p.at = 0 // the next error concerns the whole pattern, so it points at the first token
	if !slices.ContainsFunc(pattern, func(s Step) bool { return s.Min > 0 }) {
		p.fail("the pattern would match without any record; make one variable required")
	}
	if p.err != nil {
		return nil, p.err
	}
	return pattern, nil
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = &Error{Token: p.at, Message: fmt.Sprintf(format, args...)}
	}
}

func (p *parser) peek(ahead int) string {
	if p.at+ahead >= len(p.tokens) {
		return ""
	}
	return p.tokens[p.at+ahead]
}

func (p *parser) accept(symbol string) bool {
	found := p.peek(0) == symbol
	if found {
		p.at++
	}
	return found
}

// variable consumes the name of a variable. Standard syntax that Weir lacks gets its own error.
func (p *parser) variable() string {
	t := p.peek(0)
	switch {
	case t == "|":
		p.fail("an alternative in a pattern is not supported; use one variable whose condition accepts both")
	case t == "(":
		p.fail("a group in a pattern is not supported; write its variables out")
	case t == "^", t == "$":
		p.fail("an anchor in a pattern is not supported; remove it")
	case t == "{" && p.peek(1) == "-":
		p.fail("an exclusion in a pattern is not supported; remove {- and -}")
	case !name.MatchString(t):
		p.fail("expected a pattern variable, found %.40q; a pattern looks like A B+ C{2,5}", t)
	}
	p.at++
	return t
}

// step consumes a variable and its quantifier. The tokens {- start an exclusion and no quantifier,
// so they are left for the next call of variable to report. A final ? has no effect on a fixed
// count.
func (p *parser) step() Step {
	s := Step{Variable: p.variable(), Min: 1, Max: 1}
	if bounds, ok := shorthands[p.peek(0)]; ok {
		s.Min, s.Max = bounds[0], bounds[1]
		p.at++
	} else if p.peek(1) != "-" && p.accept("{") {
		s.Min = p.number(0)
		s.Max = s.Min
		if p.accept(",") {
			s.Max = p.number(Unbounded)
		}
		if s.Max < max(s.Min, 1) || !p.accept("}") {
			p.fail("expected {n}, {n,}, {,m} or {n,m} with n <= m, and an upper bound from 1 to %d", maxCount)
		}
	}
	s.Reluctant = p.accept("?") && s.Min < s.Max
	return s
}

// number consumes a number from 0 to maxCount. For any other token, it consumes nothing and returns
// the given default.
func (p *parser) number(otherwise int) int {
	n, err := strconv.Atoi(p.peek(0))
	if err != nil || n < 0 || n > maxCount {
		return otherwise
	}
	p.at++
	return n
}
