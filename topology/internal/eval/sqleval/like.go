package sqleval

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file implements LIKE, ILIKE and SIMILAR TO by translating their patterns to regular
// expressions.

// maxPattern limits the bytes of a pattern, also that of a regular expression.
const maxPattern = 4 << 10

// like builds LIKE, ILIKE and SIMILAR TO. The arguments are the text, the pattern and an optional
// escape character. A pattern that is not a literal is compiled again for each record.
func like(e *expr.Expr, args []Eval) (_ Eval, err error) {
	escape := ""
	if len(args) > 2 {
		escape = e.Args[2].Name
		if utf8.RuneCountInString(escape) != 1 {
			return nil, errors.New("ESCAPE takes exactly one character")
		}
	}
	var constant *regexp.Regexp
	if e.Args[1].Op == expr.Literal {
		constant, err = compileWildcards(e.Name, e.Args[1].Name, escape)
	}
	return call(args, true, func(v []row.Value) (row.Value, error) {
		if constant != nil {
			return row.OfBool(constant.Match(v[0].Text())), nil
		}
		pattern, err := compileWildcards(e.Name, string(v[1].Text()), escape)
		return row.OfBool(err == nil && pattern.Match(v[0].Text())), err
	}), err
}

func compileWildcards(operator, pattern, escape string) (*regexp.Regexp, error) {
	if len(pattern) > maxPattern {
		return nil, fmt.Errorf("the pattern of %s is longer than 4KiB", operator)
	}
	if operator == "SIMILAR TO" {
		return compileSimilar(pattern, escape)
	}
	return compileLike(pattern, escape, operator == "ILIKE")
}

// compileLike translates a pattern of LIKE to a regular expression for the whole text. % matches
// any characters and _ matches one, including a line break. The character after escape matches only
// itself. escape is empty if the call has none.
func compileLike(pattern, escape string, anyCase bool) (*regexp.Regexp, error) {
	var b strings.Builder
	if anyCase {
		b.WriteString("(?i)")
	}
	escaped := false
	for _, r := range pattern {
		switch c := string(r); {
		case !escaped && c == escape:
			escaped = true
		case !escaped && r == '%':
			b.WriteString(".*")
		case !escaped && r == '_':
			b.WriteString(".")
		default:
			b.WriteString(regexp.QuoteMeta(c))
			escaped = false
		}
	}
	if escaped {
		return nil, errors.New("the pattern of LIKE ends with its escape character; double that character")
	}
	return regexp.Compile("(?s)^" + b.String() + "$")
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
