package function

import (
	"bytes"
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/topology/row"
)

// The patterns that jobs apply to each record are mostly simple, and their texts short. This file
// is a faster matcher for that case. It gives up on other patterns, on text beyond ASCII and after
// too much backtracking, and package regexp then does the work.

// matcher extracts one group of a simple pattern from ASCII text, by backtracking. A simple
// pattern has literals, anchors, groups, alternatives, and greedy repetitions of one character.
type matcher struct {
	group int
	root  continuation
	// first has the characters with which a match can start. It is nil if a match can be empty.
	first *asciiSet
	text  []byte
	// start and end are those of the group, or -1.
	start, end int
	// budget is the work that is left for the text. Package regexp takes over when it is negative.
	budget int
}

// A matcher takes patterns of up to maxSimplePattern bytes, and does matcherBudget steps for a text.
const maxSimplePattern, matcherBudget = 256, 1024

// continuation reports whether the rest of a pattern matches from text[at] on.
type continuation func(at int) bool

// newMatcher returns nil unless the pattern is simple. It wraps the pattern in a capture with the
// number 0, so that group 0 is the whole match.
func newMatcher(source string, group int) *matcher {
	tree, err := syntax.Parse(source, syntax.Perl)
	if err != nil || len(source) > maxSimplePattern {
		return nil
	}
	m, whole := &matcher{group: group}, &syntax.Regexp{Op: syntax.OpCapture, Sub: []*syntax.Regexp{tree}}
	if m.root = m.compile(whole, func(int) bool { return true }); m.root == nil {
		return nil
	}
	if first := new(asciiSet); !first.addFirst(tree) {
		m.first = first
	}
	return m
}

// extract returns the group of the first match. It reports false if it gives up.
func (m *matcher) extract(text []byte) (row.Value, bool) {
	if !isASCII(text) {
		return row.Value{}, false
	}
	m.text, m.budget = text, matcherBudget
	m.search(0)
	return submatch(text, []int{m.start, m.end}, 0), m.budget >= 0
}

// search sets start and end for the first match from m.text[at] on.
func (m *matcher) search(at int) {
	m.start, m.end = -1, -1
	at = m.nextStart(at)
	for at <= len(m.text) && m.budget >= 0 && !m.root(at) {
		m.budget--
		at = m.nextStart(at + 1)
	}
}

// nextStart skips the positions, from at on, where no match can start.
func (m *matcher) nextStart(at int) int {
	for m.first != nil && at < len(m.text) && !m.first[m.text[at]] {
		at++
	}
	return at
}

// appendReplaced appends text with a literal in place of each match. The group must be 0. It
// reports false if it gives up, and for an empty match.
func (m *matcher) appendReplaced(dst, text, literal []byte) ([]byte, bool) {
	if !isASCII(text) {
		return dst, false
	}

	m.text, m.budget = text, matcherBudget
	from := 0
	for m.search(0); m.start < m.end; m.search(from) {
		dst = append(append(dst, text[from:m.start]...), literal...)
		from = m.end
	}
	return append(dst, text[from:]...), m.start < 0 && m.budget >= 0
}

func isASCII(text []byte) bool {
	var all uint64
	for ; len(text) >= 8; text = text[8:] {
		all |= binary.LittleEndian.Uint64(text)
	}
	for _, c := range text {
		all |= uint64(c)
	}
	return all&0x8080808080808080 == 0
}

// compile returns the continuation for re followed by next. It returns nil if re is not simple, or
// if next is nil, so that one unsupported part rules out the whole pattern.
func (m *matcher) compile(re *syntax.Regexp, next continuation) continuation {
	if next == nil || re.Flags&(syntax.FoldCase|syntax.NonGreedy) != 0 {
		return nil
	}
	switch re.Op {
	case syntax.OpEmptyMatch:
		return next
	case syntax.OpBeginText:
		return func(at int) bool { return at == 0 && next(at) }
	case syntax.OpEndText:
		return func(at int) bool { return at == len(m.text) && next(at) }
	case syntax.OpLiteral:
		return m.literal([]byte(string(re.Rune)), next)
	case syntax.OpCapture:
		return m.capture(re, next)
	case syntax.OpConcat:
		for _, sub := range slices.Backward(re.Sub) {
			next = m.compile(sub, next)
		}
		return next
	case syntax.OpAlternate:
		return m.either(re.Sub, next)
	case syntax.OpQuest:
		return m.either([]*syntax.Regexp{re.Sub[0], {Op: syntax.OpEmptyMatch}}, next)
	case syntax.OpStar:
		return m.repeat(re.Sub[0], 0, -1, next)
	case syntax.OpPlus:
		return m.repeat(re.Sub[0], 1, -1, next)
	case syntax.OpRepeat:
		return m.repeat(re.Sub[0], re.Min, re.Max, next)
	}
	return m.repeat(re, 1, 1, next)
}

func (m *matcher) literal(text []byte, next continuation) continuation {
	return func(at int) bool {
		return at < len(m.text) && m.text[at] == text[0] && bytes.HasPrefix(m.text[at:], text) && next(at+len(text))
	}
}

// capture compiles a group. Only the wanted group stores its start and end.
func (m *matcher) capture(re *syntax.Regexp, next continuation) continuation {
	if re.Cap != m.group {
		return m.compile(re.Sub[0], next)
	}
	return noting(&m.start, m.compile(re.Sub[0], noting(&m.end, next)))
}

// noting wraps next, so that it stores the position from which it has matched.
func noting(position *int, next continuation) continuation {
	if next == nil {
		return nil
	}
	return func(at int) bool {
		ok := next(at)
		if ok {
			*position = at
		}
		return ok
	}
}

// either tries the choices in order, each followed by next. Each try of a choice that has an
// alternative costs one step of the budget.
func (m *matcher) either(choices []*syntax.Regexp, next continuation) continuation {
	first := m.compile(choices[0], next)
	if first == nil || len(choices) == 1 {
		return first
	}
	others := m.either(choices[1:], next)
	if others == nil {
		return nil
	}
	return func(at int) bool {
		m.budget--
		return m.budget >= 0 && (first(at) || others(at))
	}
}

// repeat matches from least to most characters of a class. most is -1 for no limit. It takes as
// many as it can, and gives them back one by one until next matches. Each character that it takes
// costs one step of the budget.
func (m *matcher) repeat(class *syntax.Regexp, least, most int, next continuation) continuation {
	ranges := rangesOf(class)
	if ranges == nil {
		return nil
	}
	has := new(asciiSet)
	has.add(ranges)
	return func(at int) bool {
		rest, n := m.text[at:], 0
		for n < len(rest) && n != most && has[rest[n]] {
			n++
		}
		for m.budget -= n; n >= least && m.budget >= 0; n-- {
			if next(at + n) {
				return true
			}
		}
		return false
	}
}

// rangesOf returns the first and the last character of each range, or nil unless class is one character.
func rangesOf(class *syntax.Regexp) []rune {
	switch {
	case class.Op == syntax.OpCharClass:
		return class.Rune
	case class.Op == syntax.OpAnyChar:
		return []rune{0, utf8.MaxRune}
	case class.Op == syntax.OpAnyCharNotNL:
		return []rune{0, '\n' - 1, '\n' + 1, utf8.MaxRune}
	case class.Op == syntax.OpLiteral && len(class.Rune) == 1 && class.Flags&syntax.FoldCase == 0:
		return []rune{class.Rune[0], class.Rune[0]}
	}
	return nil
}

// asciiSet is a set of ASCII characters. Any byte is a valid index.
type asciiSet [256]bool

// add adds the ASCII characters in a result of rangesOf.
func (s *asciiSet) add(ranges []rune) {
	for pair := range slices.Chunk(ranges, 2) {
		for c := pair[0]; c <= pair[1] && c < utf8.RuneSelf; c++ {
			s[c] = true
		}
	}
}

// addFirst adds the characters with which a match of a simple pattern can start. It reports whether
// re can match without a character, in which case the next part can start the match too.
func (s *asciiSet) addFirst(re *syntax.Regexp) (mayBeEmpty bool) {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText:
		return true
	case syntax.OpLiteral:
		s.add([]rune{re.Rune[0], re.Rune[0]})
	case syntax.OpCapture, syntax.OpPlus:
		return s.addFirst(re.Sub[0])
	case syntax.OpQuest, syntax.OpStar, syntax.OpRepeat:
		return s.addFirst(re.Sub[0]) || re.Op != syntax.OpRepeat || re.Min == 0
	case syntax.OpConcat:
		for _, sub := range re.Sub {
			if !s.addFirst(sub) {
				return false
			}
		}
		return true
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			if s.addFirst(sub) {
				mayBeEmpty = true
			}
		}
	default:
		s.add(rangesOf(re))
	}
	return mayBeEmpty
}
