package sqleval

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// SQL scripts write time patterns with Java's letters, such as yyyy-MM-dd, because Flink does.
// Package function formats and parses times with the directives of strftime, such as %Y-%m-%d. This
// file translates between them.

// directives translates Java's pattern letters into the directives of package function.
var directives = map[string]string{
	"yyyy": "%Y", "yy": "%y", "MMMM": "%B", "MMM": "%b", "MM": "%m", "M": "%-m", "dd": "%d", "d": "%-d",
	"EEEE": "%A", "EEE": "%a", "EE": "%a", "E": "%a",
	"HH": "%H", "H": "%-H", "hh": "%I", "h": "%-I", "mm": "%M", "m": "%-M",
	"ss": "%S", "s": "%-S", "SSS": "%L", "a": "%p", "XXX": "%:z", "Z": "%z", "%": "%%", "''": "'",
}

// patternPiece matches one piece of a pattern: an escaped quote, a quoted text, a run of a known
// letter, or any other single character that needs a translation or an error.
var patternPiece = regexp.MustCompile(
	`''|'([^']|'')+'|y+|M+|d+|E+|H+|h+|m+|s+|S+|X+|Z+|Y+|w+|D+|u+|k+|K+|Q+|[A-Za-z%']`)

const secondsPattern = "%F %T"

// patternOf translates the pattern in the second argument of a call. A call without one gets
// secondsPattern, which is yyyy-MM-dd HH:mm:ss.
func patternOf(e *expr.Expr) (operand, error) {
	if len(e.Args) < 2 {
		return fixed(row.OfString(secondsPattern)), nil
	}
	pattern, err := translatePattern(e, e.Args[1].Name)
	return fixed(row.OfString(pattern)), err
}

// translatePattern translates the pattern of the call e, or a part of it. Quoted text loses its
// quotes, and stays literal. The error is about the first piece that has no directive.
func translatePattern(e *expr.Expr, source string) (_ string, err error) {
	pattern := patternPiece.ReplaceAllStringFunc(source, func(piece string) string {
		switch {
		case len(piece) > 2 && piece[0] == '\'':
			return strings.NewReplacer("''", "'", "%", "%%").Replace(piece[1 : len(piece)-1])
		case piece == "uuuu" && !hasOldPatterns(e):
			return "%Y"
		case isFraction(piece) && e.Type.IsTime(): // the parser takes any number of digits
			return "%L"
		case directives[piece] == "" && err == nil && strings.ContainsAny(piece, zoneLetters):
			err = fmt.Errorf("%s: %.10q is not supported in a pattern; %s", e.Name, piece, zoneAdvice(e))
		case directives[piece] == "" && err == nil:
			err = fmt.Errorf("%s: %.10q is not supported in a pattern, expected one such as yyyy-MM-dd HH:mm:ss.SSS",
				e.Name, piece)
		}
		return directives[piece]
	})
	return pattern, err
}

// zoneLetters are Java's pattern letters for the name or the offset of a zone.
const zoneLetters = "zvVOxXZ"

// zoneAdvice tells what the call e can use in place of such a letter. Weir reads no names, because
// one such as CST stands for several zones.
func zoneAdvice(e *expr.Expr) string {
	const offsets = "write Z for an offset such as +0100, or XXX for +01:00"
	if e.Type.Kind == types.String {
		return offsets
	}
	return offsets + "; to read the name of a zone, replace it by its offset, as in REPLACE(text, 'UTC', '+0000')"
}

// hasOldPatterns reports whether Flink computes e with Java's SimpleDateFormat instead of
// DateTimeFormatter. In that class, u is the day of the week and not the year, and S is a number of
// milliseconds and not a fraction of a second.
func hasOldPatterns(e *expr.Expr) bool { return isCall(e, "FROM_UNIXTIME", "UNIX_TIMESTAMP") }

// isFraction reports whether piece is one of S to SSSSSSSSS, the digits of a fraction of a second.
func isFraction(piece string) bool { return piece[0] == 'S' && len(piece) <= 9 }

// formatTime builds DATE_FORMAT and FROM_UNIXTIME. An integer argument counts seconds since 1970.
// Package function formats the time if it has only milliseconds and the whole pattern translates.
// Otherwise formatInPieces does, which also reports an invalid pattern.
func formatTime(e *expr.Expr, args []Eval) (Eval, error) {
	if t := e.Args[0].Type; t.Fine {
		return formatInPieces(e, args[0], t)
	}

	millis := operandsOf(e, args)[0]
	if e.Args[0].Type.IsInteger() {
		millis = operand{eval: then(args[0], func(v row.Value) (row.Value, error) {
			return addUnits(zero, types.Of(types.Timestamp), v.Int(), types.Unit{Kind: types.Millis, Size: 1000})
		})}
	}

	if pattern, err := patternOf(e); err == nil {
		return delegate("formatTime", withZone(e, millis, pattern)...)
	}
	return formatInPieces(e, millis.eval, types.Of(types.Timestamp))
}

// withZone appends the time zone in the third argument of a call, if it has one.
func withZone(e *expr.Expr, operands ...operand) []operand {
	if len(e.Args) < 3 {
		return operands
	}
	return append(operands, fixed(row.OfString(e.Args[2].Name)))
}

// orNull makes a function give null where it cannot read its first argument. An error in computing
// that argument stays an error.
func orNull(b builder) builder {
	return orElse(b, func(row.Value, error) (row.Value, error) { return null, nil })
}

// fallback gives the result of a function that cannot read its first argument.
type fallback func(argument row.Value, cause error) (row.Value, error)

// orElse wraps the function that b builds. If that function fails on its first argument, the
// wrapper returns the result of the callback otherwise. The wrapper computes that argument itself
// and passes it on the frame's stack, so that an error in computing it is not taken for a failure
// of the function.
func orElse(b builder, otherwise fallback) builder {
	return func(e *expr.Expr, args []Eval) (Eval, error) {
		computed := func(f *Frame) (row.Value, error) { return f.stack[len(f.stack)-1], nil }
		eval, err := b(e, append([]Eval{computed}, args[1:]...))
		return func(f *Frame) (row.Value, error) {
			text, err := args[0](f)
			if err != nil {
				return null, err
			}
			f.stack = append(f.stack, text)
			v, unreadable := eval(f)
			f.stack = f.stack[:len(f.stack)-1]
			if unreadable != nil {
				return otherwise(text, unreadable)
			}
			return v, nil
		}, err
	}
}

// parseInstant builds TO_TIMESTAMP_LTZ of a string. An offset in the string wins over the zone. The
// arguments are the text, the pattern and the zone. If there is a zone and the pattern has no
// offset, the text is parsed as UTC and then moved into the zone.
func parseInstant(e *expr.Expr, args []Eval) (Eval, error) {
	isOffset := func(piece string) bool { return piece[0] == 'X' || piece[0] == 'Z' }
	if len(args) < 3 || slices.ContainsFunc(patternPiece.FindAllString(e.Args[1].Name, -1), isOffset) {
		return parseTime(e, args)
	}

	inUTC := *e
	inUTC.Args = e.Args[:2]
	local, patternErr := parseTime(&inUTC, args[:2])
	rules, zoneErr := zone.Load(e.Args[2].Name)
	return then(local, func(v row.Value) (row.Value, error) {
		return timeValue(instantOf(rules, v.Int()), e.Type)
	}), cmp.Or(patternErr, zoneErr)
}
