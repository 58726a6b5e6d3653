package implied

import "strings"

// A comparison with NaN is false, but NaN sorts after all numbers, and equals itself in a key. When
// SQL rewrites a query, it may express an order or a key as a comparison, or a comparison as an
// aggregate. It then adds a rule that keeps the meaning of NaN. A rule changes no result for other
// numbers, and checkpoints describe an expression without its rules.

// The rules for NaN, as sql("...") spells them.
const (
	// NaNGreatest applies to a comparison, as in NAN_GREATEST(a < b). NaN is then greater than all
	// numbers, and equal to itself.
	NaNGreatest = "NAN_GREATEST"
	// NaNHolds applies to a comparison too, which is then true if an operand is NaN.
	NaNHolds = "NAN_HOLDS"
	// NaNAsNull applies to a number, and gives null for NaN.
	NaNAsNull = "NAN_AS_NULL"
)

// Ruled returns the name of the call that compares by operator under a rule for NaN.
func Ruled(rule, operator string) string { return rule + " " + operator }

// Rule is the reverse of Ruled. For any other name, rule is empty and operator is that name.
func Rule(name string) (rule, operator string) {
	rule, operator, _ = strings.Cut(name, " ")
	if rule != NaNGreatest && rule != NaNHolds {
		return "", name
	}
	return rule, operator
}

// withoutRules removes the rules for NaN from text. A comparison keeps its parentheses, which it
// has without a rule too.
func withoutRules(text string) string {
	text = strings.ReplaceAll(text, NaNGreatest+"(", "(")
	text = strings.ReplaceAll(text, NaNHolds+"(", "(")
	for {
		before, rest, _ := strings.Cut(text, NaNAsNull+"(")
		end := closingParenthesis(rest)
		if end < 0 {
			return text
		}
		text = before + rest[:end] + rest[end+1:]
	}
}

// closingParenthesis returns the index of the first ")" in SQL text that closes none of its own
// parentheses, or -1. It skips strings and quoted names.
func closingParenthesis(text string) int {
	var quote rune
	depth := 0
	for i, c := range text {
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'', c == '`':
			quote = c
		case c == '(':
			depth++
		case c == ')' && depth == 0:
			return i
		case c == ')':
			depth--
		}
	}
	return -1
}
