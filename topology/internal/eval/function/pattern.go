package function

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode/utf8"
)

// pattern is a compiled regular expression. Package regexp speeds up a search by jumping to a
// literal, but only if the expression begins with it. This type also jumps to a literal that
// follows a short prefix, such as "id=" in (&|^)id=([^&]*).
type pattern struct {
	*regexp.Regexp
	// literal is part of every match, after at most lead bytes. It is empty if there is no such text.
	literal []byte
	lead    int
}

// maxLead is the limit for the bytes before the literal. maxSize also returns it for a part of
// unlimited size.
const maxLead = 64

// newPattern looks for the first case-sensitive literal among the top-level parts of re. It gives
// up once the parts before that literal could match maxLead bytes.
func newPattern(re *regexp.Regexp) *pattern {
	p := &pattern{Regexp: re}
	tree, err := syntax.Parse(re.String(), syntax.Perl)
	if err != nil || tree.Op != syntax.OpConcat {
		return p
	}
	for _, part := range tree.Sub {
		// A literal with U+FFFD is not usable: regexp also matches it with invalid UTF-8, which a
		// search for its bytes would miss.
		if part.Op == syntax.OpLiteral && part.Flags&syntax.FoldCase == 0 && !slices.Contains(part.Rune, utf8.RuneError) {
			p.literal = []byte(string(part.Rune))
			break
		}
		p.lead += maxSize(part)
		if p.lead >= maxLead {
			break
		}
	}
	return p
}

// maxSize returns a bound of the bytes that re matches, or at least maxLead.
func maxSize(re *syntax.Regexp) (size int) {
	switch re.Op {
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		return maxLead
	case syntax.OpLiteral:
		return utf8.UTFMax * len(re.Rune)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpCharClass:
		return utf8.UTFMax
	}
	for _, sub := range re.Sub {
		if re.Op == syntax.OpAlternate {
			size = max(size, maxSize(sub))
		} else {
			size += maxSize(sub)
		}
	}
	return size
}

// searched returns the suffix of text in which the first match must lie. It reports false if text
// lacks the literal, and so has no match. Unless the suffix is the whole text, it starts at least
// one character before the match, so ^ and \b keep their meaning.
func (p *pattern) searched(text []byte) ([]byte, bool) {
	at := bytes.Index(text, p.literal)
	if at < 0 {
		return nil, false
	}
	start := max(at-p.lead-1, 0)
	for start > 0 && !utf8.RuneStart(text[start]) {
		start--
	}
	return text[start:], true
}
