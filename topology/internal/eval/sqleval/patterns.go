package sqleval

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/row"
)

// directives translates Java's pattern letters into the directives of package function.
var directives = map[string]string{
	"yyyy": "%Y", "yy": "%y", "MMMM": "%B", "MMM": "%b", "MM": "%m", "M": "%-m", "dd": "%d", "d": "%-d",
	"EEEE": "%A", "EEE": "%a", "HH": "%H", "H": "%-H", "hh": "%I", "h": "%-I", "mm": "%M", "m": "%-M",
	"ss": "%S", "s": "%-S", "SSS": "%L", "a": "%p", "XXX": "%:z", "Z": "%z", "%": "%%", "''": "'",
}

var patternPiece = regexp.MustCompile(`''|'([^']|'')+'|y+|M+|d+|E+|H+|h+|m+|s+|S+|X+|Z+|[A-Za-z%']`)

const secondsPattern = "%F %T"

// patternOf translates the second argument of a call, if it has one.
func patternOf(e *check.Expr) (_ operand, err error) {
	if len(e.Args) < 2 {
		return fixed(row.OfString(secondsPattern)), nil
	}
	pattern := patternPiece.ReplaceAllStringFunc(e.Args[1].Name, func(piece string) string {
		if len(piece) > 2 && piece[0] == '\'' {
			return strings.NewReplacer("''", "'", "%", "%%").Replace(piece[1 : len(piece)-1])
		}
		if directives[piece] == "" && err == nil {
			err = fmt.Errorf("%s: %.10q is not supported in a pattern, expected one such as yyyy-MM-dd HH:mm:ss.SSS", e.Name, piece)
		}
		return directives[piece]
	})
	return fixed(row.OfString(pattern)), err
}

// formatTime builds DATE_FORMAT and FROM_UNIXTIME.
func formatTime(e *check.Expr, args []Eval) (Eval, error) {
	pattern, err := patternOf(e)
	if err != nil {
		return nil, err
	}
	millis := operandsOf(e, args)[0]
	if e.Args[0].Type.IsInteger() {
		millis = operand{eval: then(args[0], func(v row.Value) (row.Value, error) {
			return addUnits(zero, types.Of(types.Timestamp), v.Int(), types.Unit{Kind: types.Millis, Size: 1000})
		})}
	}
	return delegate("formatTime", withZone(e, millis, pattern)...)
}

// withZone appends the third argument of a call, if it has one.
func withZone(e *check.Expr, operands ...operand) []operand {
	if len(e.Args) < 3 {
		return operands
	}
	return append(operands, fixed(row.OfString(e.Args[2].Name)))
}

// orNull makes a function give null where it cannot read its first argument. An error in computing
// that argument stays an error.
func orNull(b builder) builder {
	return func(e *check.Expr, args []Eval) (Eval, error) {
		computed := func(f *Frame) (row.Value, error) { return f.stack[len(f.stack)-1], nil }
		eval, err := b(e, append([]Eval{computed}, args[1:]...))
		return func(f *Frame) (row.Value, error) {
			text, err := args[0](f)
			if err != nil {
				return null, err
			}
			f.stack = append(f.stack, text)
			v, unreadable := eval(f)
			if f.stack = f.stack[:len(f.stack)-1]; unreadable != nil {
				v = null
			}
			return v, nil
		}, err
	}
}

// parseTime builds TO_TIMESTAMP, TO_DATE and UNIX_TIMESTAMP.
func parseTime(e *check.Expr, args []Eval) (Eval, error) {
	millis := then(args[0], func(v row.Value) (row.Value, error) { return convert(v, types.Of(types.Timestamp)) })
	pattern, err := patternOf(e)
	if err == nil && len(args) > 1 {
		millis, err = delegate("parseTime", withZone(e, operand{eval: args[0]}, pattern)...)
	}
	return then(millis, func(v row.Value) (row.Value, error) {
		if e.Type.IsInteger() {
			return row.OfInt(floorTo(v.Int(), 1000) / 1000), nil
		}
		return timeValue(v.Int(), e.Type)
	}), err
}

func convertZone(e *check.Expr, args []Eval) (Eval, error) {
	operands := operandsOf(e, args)
	millis, fromErr := delegate("toMillis", operands[:2]...)
	text, toErr := delegate("formatTime", operand{eval: millis}, fixed(row.OfString(secondsPattern)), operands[2])
	return text, cmp.Or(fromErr, toErr)
}
