package sqleval

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ncruces/go-strftime"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/row"
)

// timeWriter returns one piece of a formatted time.
type timeWriter func(time.Time) string

// formatInPieces formats a time one piece of the pattern after the other. That is needed for a
// timestamp finer than milliseconds, and for a pattern with letters that strftime lacks.
func formatInPieces(e *expr.Expr, at Eval, of types.Type) (Eval, error) {
	rules, zoneErr := zoneOf(e)
	writers, patternErr := timeWriters(e)

	return then(at, func(v row.Value) (row.Value, error) {
		t := timeOf(v, of).In(rules)
		var text []byte
		for _, write := range writers {
			text = append(text, write(t)...)
		}
		return limited(text)
	}), cmp.Or(patternErr, zoneErr)
}

// timeWriters splits the pattern of e at the letters that strftime lacks.
func timeWriters(e *expr.Expr) (writers []timeWriter, err error) {
	addOrdinary := func(part string) {
		pattern, invalid := translatePattern(e, part)
		err = cmp.Or(err, invalid)
		writers = append(writers, func(t time.Time) string { return strftime.Format(pattern, t) })
	}

	source, done := e.Args[1].Name, 0
	for _, at := range patternPiece.FindAllStringIndex(source, -1) {
		if special := specialWriter(e, source[at[0]:at[1]]); special != nil {
			addOrdinary(source[done:at[0]])
			writers = append(writers, special)
			done = at[1]
		}
	}
	addOrdinary(source[done:])
	return writers, err
}

// specialWriter returns nil unless piece is a fraction, or a number that strftime lacks.
func specialWriter(e *expr.Expr, piece string) timeWriter {
	if isFraction(piece) && !hasOldPatterns(e) {
		return func(t time.Time) string { return fmt.Sprintf("%09d", t.Nanosecond())[:len(piece)] }
	}

	var number func(time.Time) int
	switch piece {
	case "D", "DD", "DDD":
		number = time.Time.YearDay
	case "y":
		number = time.Time.Year
	case "k", "kk":
		number = func(t time.Time) int { return cmp.Or(t.Hour(), 24) }
	case "K", "KK":
		number = func(t time.Time) int { return t.Hour() % 12 }
	case "Q", "QQ":
		number = timeParts["QUARTER"]
	case "w", "ww":
		number = func(t time.Time) int { return (saturdayOf(t).YearDay() + 6) / 7 }
	case "Y", "YYYY":
		number = func(t time.Time) int { return saturdayOf(t).Year() }
	case "YY":
		number = func(t time.Time) int { return saturdayOf(t).Year() % 100 }
	default:
		return nil
	}
	return func(t time.Time) string { return fmt.Sprintf("%0*d", len(piece), number(t)) }
}

// saturdayOf returns the last day of the week of t. A week belongs to the year of that day.
func saturdayOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day()+int(time.Saturday-t.Weekday()), 0, 0, 0, 0, time.UTC)
}
