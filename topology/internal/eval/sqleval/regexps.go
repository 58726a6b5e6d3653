package sqleval

import (
	"cmp"
	"fmt"
	"regexp"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions that search with a regular expression. Some of them, such as
// REGEXP_EXTRACT, share their implementation with pipeline files (package function); see shared.go.

var regexps = map[string]builder{
	"REGEXP": regexpMatches, "REGEXP_EXTRACT": regexpExtract, "REGEXP_SUBSTR": regexpExtract,
	"REGEXP_REPLACE": regexpReplace, "REGEXP_COUNT": searching(countMatches), "REGEXP_INSTR": searching(matchPosition),
	"REGEXP_EXTRACT_ALL": searching(extractAll), "STR_TO_MAP": stringToMap,
}

// patternArgument returns the regular expression among the arguments of a call.
type patternArgument func(v []row.Value) (*regexp.Regexp, error)

// patternAt returns the pattern in argument i of the call e. It compiles a literal once, and any
// other argument for each record. If the call has no argument i, the pattern is the text in the
// parameter named otherwise.
func patternAt(e *expr.Expr, i int, otherwise string) (patternArgument, error) {
	compile := func(source string) (*regexp.Regexp, error) {
		if len(source) > maxPattern {
			return nil, fmt.Errorf("the pattern of %s is longer than 4KiB", e.Name)
		}
		re, err := function.CompileRegexp(source)
		if err != nil {
			return nil, fmt.Errorf("the pattern of %s: %w", e.Name, err)
		}
		return re, nil
	}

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

// searching builds a function whose second argument is a pattern.
func searching(search func(*regexp.Regexp, []row.Value) (row.Value, error)) builder {
	return func(e *expr.Expr, args []Eval) (Eval, error) {
		pattern, err := patternAt(e, 1, "")
		return call(args, true, func(v []row.Value) (row.Value, error) {
			re, err := pattern(v)
			if err != nil {
				return null, err
			}
			return search(re, v)
		}), err
	}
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
func countMatches(re *regexp.Regexp, v []row.Value) (row.Value, error) {
	matches, err := function.Matches(re, v[0].Text())
	return row.OfInt(int64(len(matches))), err
}

// matchPosition is REGEXP_INSTR(text, pattern). It gives the position of the first match in
// characters from 1, or 0 if there is none.
func matchPosition(re *regexp.Regexp, v []row.Value) (row.Value, error) {
	if match := re.FindIndex(v[0].Text()); match != nil {
		return row.OfInt(length(v[0].Text()[:match[0]]) + 1), nil
	}
	return zero, nil
}

// extractAll is REGEXP_EXTRACT_ALL(text, pattern, group). The default group is 1. A group that the
// pattern lacks gives null.
func extractAll(re *regexp.Regexp, v []row.Value) (row.Value, error) {
	group := intOr(v, 2, 1)
	if group < 0 || group > int64(re.NumSubexp()) {
		return null, nil
	}

	matches, err := function.Matches(re, v[0].Text())
	parts := composer{err: err}
	for _, match := range matches {
		parts.add("", submatch(v[0].Text(), match, int(group)))
	}
	return parts.value()
}

// stringToMap builds STR_TO_MAP(text, betweenPairs, afterKey), whose separators are patterns.
func stringToMap(e *expr.Expr, args []Eval) (Eval, error) {
	outer, outerErr := patternAt(e, 1, ",")
	inner, innerErr := patternAt(e, 2, "=")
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
