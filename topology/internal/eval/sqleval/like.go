package sqleval

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/topology/row"
)

const maxLikePattern = 4 << 10

// like builds LIKE and ILIKE. It compiles a pattern that is no literal for each record.
func like(e *check.Expr, args []Eval) (_ Eval, err error) {
	escape := ""
	if len(args) > 2 {
		if escape = e.Args[2].Name; utf8.RuneCountInString(escape) != 1 {
			return nil, errors.New("ESCAPE takes exactly one character")
		}
	}
	var constant *regexp.Regexp
	if e.Args[1].Op == check.Literal {
		constant, err = compileLike(e.Args[1].Name, escape, e.Name == "ILIKE")
	}
	return call(args, true, func(v []row.Value) (row.Value, error) {
		if constant != nil {
			return row.OfBool(constant.Match(v[0].Text())), nil
		}
		pattern, err := compileLike(string(v[1].Text()), escape, e.Name == "ILIKE")
		return row.OfBool(err == nil && pattern.Match(v[0].Text())), err
	}), err
}

func compileLike(pattern, escape string, anyCase bool) (*regexp.Regexp, error) {
	if len(pattern) > maxLikePattern {
		return nil, errors.New("the pattern of LIKE is longer than 4KiB")
	}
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
