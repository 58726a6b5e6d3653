// Package regex searches texts with the regular expressions of a job. Its results are those of
// package regexp, which takes tens of nanoseconds for each character.
//
// A [Cache] gives each of its patterns an automaton, which takes one table lookup for a character
// instead. Every automaton is an optimization only. If a pattern or a text needs more than the
// limits of this package allow, package regexp does the search.
//
// A match is a list of positions, as in [regexp.Regexp.FindSubmatchIndex]: the start and the end of
// the whole match and then of each group, or -1 for a group that takes no part in it.
package regex

import (
	"regexp"
	"regexp/syntax"
	"unicode/utf8"
)

// Pattern is a compiled regular expression. A Pattern from a Cache belongs to the goroutine of that
// Cache, and its matches are valid until the next search with any Pattern of that Cache. Any other
// Pattern is safe for concurrent use.
type Pattern struct {
	// Regexp is the only field that a Pattern needs.
	Regexp *regexp.Regexp

	literal   literal
	automaton *automaton
	// class is set only together with automaton.
	class *loneClass
}

// New returns a Pattern without an automaton, for an expression that searches many texts.
func New(re *regexp.Regexp) *Pattern { return &Pattern{Regexp: re, literal: literalOf(treeOf(re))} }

func treeOf(re *regexp.Regexp) *syntax.Regexp {
	tree, _ := syntax.Parse(re.String(), syntax.Perl) // regexp.Compile has parsed it
	return tree
}

// Match reports whether text contains a match.
func (p *Pattern) Match(text []byte) bool {
	from, possible := p.literal.earliestStart(text, 0)
	if !possible {
		return false
	}

	if p.automaton != nil {
		if found, ok := p.automaton.contains(text, from); ok {
			return found
		}
	}
	return p.Regexp.Match(text[from:])
}

// Find returns the first match, or nil.
func (p *Pattern) Find(text []byte) []int {
	from, possible := p.literal.earliestStart(text, 0)
	if !possible {
		return nil
	}

	if a := p.automaton; a != nil {
		a.shared.positions = a.shared.positions[:0]
		if match, ok := a.find(text, from); ok {
			return match
		}
	}
	match := p.Regexp.FindSubmatchIndex(text[from:])
	for i, at := range match {
		if at >= 0 {
			match[i] += from
		}
	}
	return match
}

// FindAll returns the successive matches, but at most limit of them. limit must be positive.
func (p *Pattern) FindAll(text []byte, limit int) [][]int {
	if p.automaton != nil {
		if matches, ok := p.findAll(text, limit); ok {
			return matches
		}
	}
	return p.Regexp.FindAllSubmatchIndex(text, limit)
}

// findAll is FindAll with the automaton. It reports false if the automaton gives up.
func (p *Pattern) findAll(text []byte, limit int) ([][]int, bool) {
	shared := p.automaton.shared
	shared.positions, shared.matches = shared.positions[:0], shared.matches[:0]
	defer shared.dropLargeResults()
	if p.class != nil {
		p.class.findAll(text, limit, shared)
		return shared.matches, true
	}

	for at, lastEnd := 0, -1; at <= len(text) && len(shared.matches) < limit; {
		from, possible := p.literal.earliestStart(text, at)
		if !possible {
			break
		}
		match, ok := p.automaton.find(text, from)
		if match == nil {
			return shared.matches, ok
		}

		// An empty match right after another match does not count.
		if match[1] != lastEnd {
			shared.matches = append(shared.matches, match)
		}
		at, lastEnd = match[1], match[1]
		if match[0] == match[1] {
			_, size := utf8.DecodeRune(text[at:])
			at += max(size, 1)
		}
	}
	return shared.matches, true
}
