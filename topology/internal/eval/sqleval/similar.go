package sqleval

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
)

// This file implements SIMILAR TO by translating its pattern to a regular expression.

// similar builds SIMILAR TO. The arguments are the text, the pattern and an optional escape
// character.
func similar(e *expr.Expr, args []Eval) (Eval, error) {
	if _, err := escapeOf(e); err != nil {
		return nil, err
	}
	return similarCompiler(e).build(e, args, hasMatch)
}

func similarCompiler(e *expr.Expr) patternCompiler {
	escape, _ := escapeOf(e) // similar checks it
	return func(source string) (*regexp.Regexp, error) {
		if len(source) > maxPattern {
			return nil, patternTooLong(e)
		}
		return compileSimilar(source, escape)
	}
}

// similarPiece matches a named class or one character.
var similarPiece = regexp.MustCompile(`(?s)\[:[A-Za-z]+:\]|.`)

// similarMeanings has the pieces of SIMILAR TO that a regular expression writes differently. As in
// Flink, a dot is not among them, so it matches any character.
var similarMeanings = map[string]string{
	"%": "(?s:.*)", "_": "(?s:.)", `\`: `\\`, "$": `\$`,
	"[:ALPHA:]": "[:alpha:]", "[:ALNUM:]": "[:alnum:]", "[:DIGIT:]": "[:digit:]",
	"[:UPPER:]": "[:upper:]", "[:LOWER:]": "[:lower:]",
	"[:SPACE:]": " ", "[:space:]": " ", "[:WHITESPACE:]": `\s`, "[:whitespace:]": `\s`,
}

// compileSimilar translates a pattern of SIMILAR TO to a regular expression for the whole text.
// Inside brackets, % and _ are ordinary characters.
func compileSimilar(pattern, escape string) (*regexp.Regexp, error) {
	var source strings.Builder
	var escaped, inClass bool
	for _, piece := range similarPiece.FindAllString(pattern, -1) {
		switch {
		case !escaped && piece == escape:
			escaped = true
		case escaped, inClass && (piece == "%" || piece == "_"):
			source.WriteString(strings.ReplaceAll(regexp.QuoteMeta(piece), "-", `\-`))
			escaped = false
		default:
			source.WriteString(cmp.Or(similarMeanings[piece], piece))
			inClass = piece == "[" || inClass && piece != "]"
		}
	}
	if escaped {
		return nil, errors.New("the pattern of SIMILAR TO ends with its escape character; double that character")
	}

	// The parentheses that anchor the pattern would hide a mistake such as a)(b.
	if _, err := function.CompileRegexp(source.String()); err != nil {
		return nil, fmt.Errorf("the pattern of SIMILAR TO: %w", err)
	}
	return regexp.Compile("^(?:" + source.String() + ")$")
}
