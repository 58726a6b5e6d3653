package sqleval

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ncruces/go-strftime"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// A time pattern such as yyyy-MM-dd consists of pieces: runs of one letter, and quoted text.
// patterns.go translates a whole pattern for strftime. This file formats the times and the patterns
// for which that is not enough.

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

// timeWriters returns the writers for the pattern of e, which is its second argument. Each piece
// that specialWriter knows gets its own writer, and strftime writes the text between those pieces.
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

// specialWriter returns the writer for a fraction of a second, or for a number that strftime lacks.
// It returns nil for any other piece. The letters are Java's: D is the day of the year, k the hour
// from 1 to 24, K the hour from 0 to 11, w the week, and Y the year of the week. A week starts on
// Sunday. A number is padded with zeros to the length of its piece.
func specialWriter(e *expr.Expr, piece string) timeWriter {
	// FROM_UNIXTIME and UNIX_TIMESTAMP (hasOldPatterns) follow Java's older SimpleDateFormat, in
	// which S is a number of milliseconds and not a digit of the fraction.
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
