package regex

import (
	"regexp/syntax"
	"unicode/utf8"
)

// loneClass is a pattern that has only a class of characters, such as \d or \s+. Jobs clean and mask
// texts with those. Their matches are many and short, so one loop for all of them costs much less
// than a search of the automaton for each.
type loneClass struct {
	inst  syntax.Inst
	ascii [256]bool // any byte is a valid index
	// repeated is true if a match takes all the characters that follow each other.
	repeated bool
}

// newLoneClass returns nil unless tree is such a pattern.
func newLoneClass(tree *syntax.Regexp) *loneClass {
	repeated := tree.Op == syntax.OpPlus && tree.Flags&syntax.NonGreedy == 0
	if repeated {
		tree = tree.Sub[0]
	}
	if tree.Op != syntax.OpCharClass {
		return nil
	}

	c := &loneClass{inst: syntax.Inst{Op: syntax.InstRune, Rune: tree.Rune}, repeated: repeated}
	for r := range rune(utf8.RuneSelf) {
		c.ascii[r] = c.inst.MatchRune(r)
	}
	return c
}

// findAll stores the first limit matches in results.
func (c *loneClass) findAll(text []byte, limit int, results *shared) {
	positions := results.positions
	for at := 0; at < len(text); {
		has, size := c.ascii[text[at]], 1
		if text[at] >= utf8.RuneSelf {
			has, size = c.hasFirst(text[at:])
		}

		switch last := len(positions) - 1; {
		case !has:
		case c.repeated && last > 0 && positions[last] == at:
			positions[last] += size
		case len(positions)/2 < limit:
			positions = append(positions, at, at+size)
		}
		at += size
	}

	results.positions = positions
	for ; len(positions) > 0; positions = positions[2:] {
		results.matches = append(results.matches, positions[:2:2])
	}
}

func (c *loneClass) hasFirst(text []byte) (has bool, size int) {
	r, size := utf8.DecodeRune(text)
	return c.inst.MatchRune(r), size
}
