package regex

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"unicode/utf8"
)

// literal is a text that every match contains, such as "id=" for (&|^)id=([^&]*). Looking for it is
// much faster than any search with the pattern. The zero value stands for a pattern without one.
type literal struct {
	text []byte
	// lead is the most bytes that a match has before text, as maxSize counts them. From maxLead on, it
	// means any number.
	lead int
}

const maxLead = 64

// literalOf returns the first case-sensitive literal among the parts that tree is a sequence of.
func literalOf(tree *syntax.Regexp) (l literal) {
	switch {
	// A literal with U+FFFD is not usable: regexp also matches it with invalid UTF-8, which a search
	// for its bytes would miss.
	case tree.Op == syntax.OpLiteral && tree.Flags&syntax.FoldCase == 0 && !slices.Contains(tree.Rune, utf8.RuneError):
		return literal{text: []byte(string(tree.Rune))}
	case tree.Op != syntax.OpConcat && tree.Op != syntax.OpCapture:
		return literal{lead: maxSize(tree)}
	}

	for _, part := range tree.Sub {
		inner := literalOf(part)
		l = literal{text: inner.text, lead: l.lead + inner.lead}
		if l.text != nil {
			break
		}
	}
	return l
}

// maxSize returns a bound of the bytes that re matches, or at least maxLead. An assertion counts as one
// byte, because it may read the character before it.
func maxSize(re *syntax.Regexp) (size int) {
	switch re.Op {
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		return maxLead
	case syntax.OpBeginText, syntax.OpBeginLine, syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return 1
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

// earliestStart returns a position, from at on, before which no match starts. It reports false if
// the rest of text lacks the literal, and so has no match. A result other than at is at least one
// character before any ^ or \b of a match, so those keep their meaning if the text is cut there.
func (l literal) earliestStart(text []byte, at int) (int, bool) {
	if l.text == nil {
		return at, true
	}
	distance := bytes.Index(text[at:], l.text)
	if distance < 0 || l.lead >= maxLead {
		return at, distance >= 0
	}

	start := at + max(distance-l.lead, 0)
	for start > at && !utf8.RuneStart(text[start]) {
		start--
	}
	return start, true
}
