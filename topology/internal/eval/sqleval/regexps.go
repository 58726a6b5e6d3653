package sqleval

import (
	"cmp"
	"fmt"
	"regexp"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/regex"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions that search with a regular expression. Some of them, such as
// REGEXP_EXTRACT, share their implementation with pipeline files (package function); see shared.go.

var regexps = map[string]builder{
	"REGEXP": regexpMatches, "REGEXP_EXTRACT": regexpExtract, "REGEXP_SUBSTR": regexpExtract,
	"REGEXP_REPLACE": regexpReplace, "REGEXP_COUNT": searching(countMatches), "REGEXP_INSTR": searching(matchPosition),
	"REGEXP_EXTRACT_ALL": searching(extractAll), "STR_TO_MAP": stringToMap,
}

// maxPattern limits the bytes of a regular expression, and of a pattern of LIKE.
const maxPattern = 4 << 10

func patternTooLong(e *expr.Expr) error {
	return fmt.Errorf("the pattern of %s is longer than 4KiB", e.Name)
}

// patternCompiler compiles a pattern of one call.
type patternCompiler func(source string) (*regexp.Regexp, error)

// regexpCompiler returns the compiler for a call that takes regular expressions.
func regexpCompiler(e *expr.Expr) patternCompiler {
	return func(source string) (*regexp.Regexp, error) {
		if len(source) > maxPattern {
			return nil, patternTooLong(e)
		}
		re, err := function.CompileRegexp(source)
		if err != nil {
			return nil, fmt.Errorf("the pattern of %s: %w", e.Name, err)
		}
		return re, nil
	}
}

// patternArgument returns the regular expression among the arguments of a call.
type patternArgument func(v []row.Value) (*regexp.Regexp, error)

// patternAt returns the pattern in argument i of the call e. It compiles a literal once, and any
// other argument for each record. If the call has no argument i, the pattern is the text in the
// parameter named otherwise.
func (compile patternCompiler) patternAt(e *expr.Expr, i int, otherwise string) (patternArgument, error) {
	source := otherwise
	if i < len(e.Args) {
		if e.Args[i].Op != expr.Literal {
			return func(v []row.Value) (*regexp.Regexp, error) { return compile(string(v[i].Text())) }, nil
		}
		source = e.Args[i].Name
	}
	re, err := compile(source)
	return func([]row.Value) (*regexp.Regexp, error) { return re, nil }, err
}

// search computes a function whose first argument is a text, and whose second is the pattern p.
type search func(p *regex.Pattern, v []row.Value) (row.Value, error)

// searching builds a function whose second argument is a regular expression.
func searching(f search) builder {
	return func(e *expr.Expr, args []Eval) (Eval, error) { return regexpCompiler(e).build(e, args, f) }
}

func (compile patternCompiler) build(e *expr.Expr, args []Eval, f search) (Eval, error) {
	pattern, err := compile.patternAt(e, 1, "")
	return call(args, true, func(v []row.Value) (row.Value, error) {
		re, err := pattern(v)
		if err != nil {
			return null, err
		}
		return f(&regex.Pattern{Regexp: re}, v)
	}), err
}

func hasMatch(p *regex.Pattern, v []row.Value) (row.Value, error) {
	return row.OfBool(p.Match(v[0].Text())), nil
}

// submatch returns the text that a capture group has matched. It returns null if the group did not
// take part in the match, as an optional group may not.
func submatch(text []byte, match []int, group int) row.Value {
	if start, end := match[2*group], match[2*group+1]; start >= 0 {
		return row.OfText(text[start:end])
	}
	return null
}

// countMatches is REGEXP_COUNT(text, pattern).
func countMatches(p *regex.Pattern, v []row.Value) (row.Value, error) {
	matches, err := function.Matches(p, v[0].Text())
	return row.OfInt(int64(len(matches))), err
}

// matchPosition is REGEXP_INSTR(text, pattern). It gives the position of the first match in
// characters from 1, or 0 if there is none.
func matchPosition(p *regex.Pattern, v []row.Value) (row.Value, error) {
	if match := p.Find(v[0].Text()); match != nil {
		return row.OfInt(length(v[0].Text()[:match[0]]) + 1), nil
	}
	return zero, nil
}

// extractAll is REGEXP_EXTRACT_ALL(text, pattern, group). The default group is 1. A group that the
// pattern lacks gives null.
func extractAll(p *regex.Pattern, v []row.Value) (row.Value, error) {
	group := intOr(v, 2, 1)
	if group < 0 || group > int64(p.Regexp.NumSubexp()) {
		return null, nil
	}

	matches, err := function.Matches(p, v[0].Text())
	parts := composer{err: err}
	for _, match := range matches {
		parts.add("", submatch(v[0].Text(), match, int(group)))
	}
	return parts.value()
}

// stringToMap builds STR_TO_MAP(text, betweenPairs, afterKey), whose separators are patterns.
func stringToMap(e *expr.Expr, args []Eval) (Eval, error) {
	outer, outerErr := regexpCompiler(e).patternAt(e, 1, ",")
	inner, innerErr := regexpCompiler(e).patternAt(e, 2, "=")
	return call(args, true, func(v []row.Value) (row.Value, error) {
		betweenPairs, err := outer(v)
		if err != nil {
			return null, err
		}
		afterKey, err := inner(v)
		if err != nil {
			return null, err
		}
		return splitPairs(string(v[0].Text()), betweenPairs, afterKey)
	}), cmp.Or(outerErr, innerErr)
}

// splitPairs returns the MAP of a text such as a=1,b=2. A pair without the separator afterKey is a
// key whose value is null.
func splitPairs(text string, betweenPairs, afterKey *regexp.Regexp) (row.Value, error) {
	const maxPairs = 100_000
	parts := betweenPairs.Split(text, maxPairs+1)
	if len(parts) > maxPairs {
		return null, fmt.Errorf("the string of STR_TO_MAP has more than %d pairs", maxPairs)
	}
	for len(parts) > 0 && parts[len(parts)-1] == "" { // Flink ignores separators at the end
		parts = parts[:len(parts)-1]
	}

	var pairs []row.Value
	for _, part := range parts {
		if halves := afterKey.Split(part, 2); len(halves) == 2 {
			pairs = append(pairs, row.OfString(halves[0]), row.OfString(halves[1]))
		} else {
			pairs = append(pairs, row.OfString(part), null)
		}
	}
	return mapping(pairs)
}
