package sqleval

import (
	"bytes"
	"errors"
	"math"
	"regexp"
	"slices"
	"unicode"

	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions that test, search and edit strings, apart from the basic ones in
// texts.go. Positions count characters from 1.

// textEdits has the builders of these functions. plain and ofText give null if an argument is null,
// whereas withNulls passes nulls on to the body.
var textEdits = map[string]builder{
	"STARTSWITH": hasAffix(bytes.HasPrefix),
	"ENDSWITH":   hasAffix(bytes.HasSuffix),
	"IS_DECIMAL": withNulls(test(func(v []row.Value) bool { return decimalNumber.Match(v[0].Text()) })),

	"IS_DIGIT": consistsOf(unicode.IsDigit), "IS_ALPHA": consistsOf(unicode.IsLetter),
	"LOCATE": plain(locate), "INSTR": plain(instr), "OVERLAY": plain(overlay), "TRANSLATE": withNulls(translate),
	"INITCAP": ofText(capitalize), "REVERSE": ofText(reversed), "REPEAT": plain(repeat), "ELT": withNulls(nthString),
	"PRINTF": printf,
}

var decimalNumber = regexp.MustCompile(`^\s*[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?\s*$`)

// limited returns text as a value, unless it is too long.
func limited(text []byte) (row.Value, error) {
	if len(text) > function.MaxResult {
		return null, errTooLong
	}
	return row.OfText(text), nil
}

// intOr returns the optional argument i, or its default.
func intOr(v []row.Value, i int, otherwise int64) int64 {
	if i < len(v) {
		return v[i].Int()
	}
	return otherwise
}

func hasAffix(has func(text, affix []byte) bool) builder {
	return overData(plain(test(func(v []row.Value) bool { return has(v[0].Text(), v[1].Text()) })))
}

// consistsOf builds a test that is true if a text has only characters of a class. It is false for
// null and for the empty string.
func consistsOf(class func(rune) bool) builder {
	return withNulls(test(func(v []row.Value) bool {
		return len(v[0].Text()) > 0 && len(bytes.TrimLeftFunc(v[0].Text(), class)) == 0
	}))
}

// occurrence returns the position of the nth occurrence of part in text, searching from the
// position start. It returns 0 if there is none. Occurrences may overlap. An empty part is always
// at position 1, as in Flink.
func occurrence(text, part []byte, start, n int64) int64 {
	if len(part) == 0 {
		return 1
	}

	skipped, rest := cut(text, max(start, 1)-1)
	at := nthIndex(rest, part, n)
	if at < 0 {
		return 0
	}
	return length(text[:len(skipped)+at]) + 1
}

// nthIndex returns the byte offset of the nth occurrence of part in text, or -1. It uses the
// Knuth-Morris-Pratt algorithm, because a new search after each of many overlapping occurrences
// would take quadratic time.
func nthIndex(text, part []byte, n int64) int {
	if n == 1 {
		return bytes.Index(text, part)
	}

	// border[i] is the length of the longest proper prefix of part[:i] that is also its suffix.
	border := make([]int32, len(part)+1)
	extend := func(matched int32, next byte) int32 {
		for matched > 0 && part[matched] != next {
			matched = border[matched]
		}
		if part[matched] == next {
			matched++
		}
		return matched
	}
	for i := 1; i < len(part); i++ {
		border[i+1] = extend(border[i], part[i])
	}

	var matched int32
	for i, next := range text {
		matched = extend(matched, next)
		if int(matched) < len(part) {
			continue
		}

		n--
		if n == 0 {
			return i + 1 - len(part)
		}
		matched = border[matched]
	}
	return -1
}

// locate is LOCATE(part, text, start).
func locate(v []row.Value) (row.Value, error) {
	return row.OfInt(occurrence(v[1].Text(), v[0].Text(), intOr(v, 2, 1), 1)), nil
}

// instr is INSTR(text, part, start, n), the position of the nth occurrence. A negative start counts
// from the end and searches backward, which is done as a forward search in the reversed texts.
func instr(v []row.Value) (row.Value, error) {
	text, part := v[0].Text(), v[1].Text()
	start, n := intOr(v, 2, 1), intOr(v, 3, 1)
	switch {
	case n < 1:
		return null, errors.New("the fourth argument of INSTR counts occurrences, and must be at least 1")
	case start == 0, start == math.MinInt64: // the latter cannot be negated
		return zero, nil
	case start > 0:
		return row.OfInt(occurrence(text, part, start, n)), nil
	}

	fromEnd := occurrence(reversed(text), reversed(part), -start, n)
	if fromEnd == 0 {
		return zero, nil
	}
	return row.OfInt(length(text) - length(part) - fromEnd + 2), nil
}

// overlay is OVERLAY(text PLACING with FROM start FOR replaced). It returns text unchanged if start
// is outside it. If replaced is less than 1, the result ends after the inserted text.
func overlay(v []row.Value) (row.Value, error) {
	text, with, start := v[0].Text(), v[1].Text(), v[2].Int()
	if start < 1 || start > length(text) {
		return v[0], nil
	}

	replaced := intOr(v, 3, length(with))
	before, rest := cut(text, start-1)
	_, after := cut(rest, replaced)
	if replaced < 1 {
		after = nil
	}
	return limited(slices.Concat(before, with, after))
}

// translate is TRANSLATE(text, from, to). It replaces each character of from by the one at the same
// position in to, and removes it if to is too short.
func translate(v []row.Value) (row.Value, error) {
	if v[0].IsNull() {
		return null, nil
	}

	const removed = -1 // by bytes.Map
	targets := bytes.Runes(v[2].Text())
	counterparts := map[rune]rune{}
	for i, r := range slices.Backward(bytes.Runes(v[1].Text())) { // the first of equal characters wins
		counterparts[r] = removed
		if i < len(targets) {
			counterparts[r] = targets[i]
		}
	}

	return limited(bytes.Map(func(r rune) rune {
		if counterpart, ok := counterparts[r]; ok {
			return counterpart
		}
		return r
	}, v[0].Text()))
}

// capitalize is INITCAP. A word is a run of ASCII letters and digits.
func capitalize(text []byte) []byte {
	inWord := false
	return bytes.Map(func(r rune) rune {
		continues := inWord
		inWord = r <= unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))
		switch {
		case !inWord:
			return r
		case continues:
			return unicode.ToLower(r)
		}
		return unicode.ToUpper(r)
	}, text)
}

// reversed returns the characters of text in reverse order.
func reversed(text []byte) []byte {
	result := make([]byte, len(text))
	for len(text) > 0 {
		first, rest := cut(text, 1)
		copy(result[len(rest):], first)
		text = rest
	}
	return result
}

// repeat is REPEAT(text, count). A negative count gives the empty string.
func repeat(v []row.Value) (row.Value, error) {
	text, count := v[0].Text(), max(v[1].Int(), 0)
	if len(text) > 0 && count > int64(function.MaxResult/len(text)) {
		return null, errTooLong
	}
	return row.OfText(bytes.Repeat(text, int(count))), nil
}

// nthString is ELT(n, a, b, ...), which gives a for n = 1. It gives null if there is no such
// argument.
func nthString(v []row.Value) (row.Value, error) {
	if v[0].IsNull() || v[0].Int() < 1 || v[0].Int() >= int64(len(v)) {
		return null, nil
	}
	return v[v[0].Int()], nil
}
