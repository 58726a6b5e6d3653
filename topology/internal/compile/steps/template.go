package steps

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A verb from a Go program describes its results only in words, such as "median of price * 2". If
// the user respells the expression as price*2, the words change, but the state is still valid. So
// the description is stored as the constant "median of " and the tree of the expression.

// template returns the tree of a description by an added verb: its own words as constants, and
// between them the trees of the expressions that it quotes. quotes has the text and the tree of
// each expression that the description may contain.
//
// A text that occurs more often in description than in quotes is ambiguous. If the only expression
// is max, "max of max" does not show which word is the quote. The whole description then becomes
// one constant.
func template(description string, quotes []Value) Tree {
	t, unused := node(Call, "description"), slices.Clone(quotes)
	start := 0
	for at := 0; at < len(description); at++ {
		text := longestQuote(description[:at], description[at:], quotes)
		if text == "" {
			continue
		}
		i := slices.IndexFunc(unused, func(q Value) bool { return q.Text == text })
		if i < 0 {
			return node(Const, description)
		}

		t.Args = append(t.Args, node(Const, description[start:at]), unused[i].Tree)
		unused = slices.Delete(unused, i, i+1)
		start = at + len(text)
		at = start - 1
	}
	t.Args = append(t.Args, node(Const, description[start:]))
	return t
}

// longestQuote returns the longest text in quotes with which rest begins, or "". before is the part
// of the description that precedes rest. A match must not begin or end inside a word, so the
// expression n is not found in "median".
func longestQuote(before, rest string, quotes []Value) (longest string) {
	for _, q := range quotes {
		after, begins := strings.CutPrefix(rest, q.Text)
		if begins && len(q.Text) > len(longest) && !splitsWord(before, rest) && !splitsWord(q.Text, after) {
			longest = q.Text
		}
	}
	return longest
}

// splitsWord reports whether a cut between the two texts would fall inside a name or a number.
func splitsWord(before, after string) bool {
	inWord := func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	last, _ := utf8.DecodeLastRuneInString(before)
	first, _ := utf8.DecodeRuneInString(after)
	return inWord(last) && inWord(first)
}
