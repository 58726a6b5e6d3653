package expression

import (
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
)

// The compiler rewrites parts of an expression as text. This file locates those parts among the
// tokens: the arguments of a call, and the names that are read from the record.
// The exported names of this file are for Weir's compiler.

// lexBytes returns the tokens of source, with their positions as byte offsets. The lexer itself
// counts runes. It returns nil if source has an invalid token.
func lexBytes(source string) []lexer.Token {
	tokens, err := lexer.Lex(file.NewSource(source))
	if err != nil {
		return nil
	}
	var offsets []int
	for at := range source + " " {
		offsets = append(offsets, at)
	}
	for i, t := range tokens {
		if t.Kind != lexer.EOF {
			tokens[i].From, tokens[i].To = offsets[t.From], offsets[t.To]
		}
	}
	return tokens
}

// Split returns the start and the end of each argument in source. For a call without arguments, it
// returns one range, which is empty or has only white space.
func (c CallSite) Split(source string) (arguments [][2]int) {
	depth, start := 0, c.Open+1
	for _, t := range lexBytes(c.Arguments(source)) {
		switch at := c.Open + 1 + t.From; {
		case t.Is(lexer.Bracket, "(", "[", "{"):
			depth++
		case t.Is(lexer.Bracket):
			depth--
		case t.Is(lexer.Operator, ",") && depth == 0:
			arguments, start = append(arguments, [2]int{start, at}), at+1
		}
	}
	return append(arguments, [2]int{start, c.End - 1})
}

// FindReads returns the start and the end of each name that source reads from the record, together
// with the members after it, as in order.total.
func FindReads(source string) (reads [][2]int) {
	// Pad the list with empty tokens, so that the loop can look one token back and three ahead.
	tokens := append(append([]lexer.Token{{}}, lexBytes(source)...), make([]lexer.Token, 3)...)
	known := map[string]bool{"true": true, "false": true, "nil": true}
	for i, t := range tokens {
		switch {
		case t.Kind != lexer.Identifier, known[t.Value]:
		case tokens[i-1].Is(lexer.Operator, "let"):
			known[t.Value] = true
		case startsRead(tokens[i-1], tokens[i+1]):
			last := i
			// Each member takes two tokens, a dot and a name. A name before a parenthesis is a
			// method.
			for tokens[last+1].Is(lexer.Operator, ".", "?.") && tokens[last+2].Is(lexer.Identifier) &&
				!tokens[last+3].Is(lexer.Bracket, "(") {
				last += 2
			}
			reads = append(reads, [2]int{t.From, tokens[last].To})
		}
	}
	return reads
}

// startsRead reports whether a name between two tokens is neither a member, a function nor a map's key.
func startsRead(before, after lexer.Token) bool {
	isKey := after.Is(lexer.Operator, ":") && (before.Is(lexer.Bracket, "{") || before.Is(lexer.Operator, ","))
	return !isKey && !before.Is(lexer.Operator, ".", "?.", "#") && !after.Is(lexer.Bracket, "(")
}
