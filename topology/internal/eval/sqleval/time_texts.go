package sqleval

import (
	"cmp"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/javatime"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file reads times from strings, for casts and for functions such as TO_TIMESTAMP. Flink
// accepts more texts than Weir's own parsers do, because Java's parsers are lenient. So each text
// is first read in Weir's way, and then by package javatime, which follows Java.

// The parsers for a text without a pattern. Each tries Weir's spellings, and then those of Flink.
var (
	ownText javatime.Parser = func(text string) (time.Time, bool, bool) { return timetext.Parse(strings.TrimSpace(text)) }

	dateText      = ownText.Or(javatime.Date)
	timestampText = ownText.Or(javatime.Timestamp)
	lenientText   = ownText.Or(javatime.Lenient("yyyy-MM-dd HH:mm:ss"))
)

// lastYear is the greatest valid year. A parsed time is checked against it before it becomes
// milliseconds, because those could overflow.
const lastYear = 9999

// castParser returns the parser of a cast from STRING.
func castParser(to types.Type) javatime.Parser {
	if to.Kind == types.Date {
		return dateText
	}
	return timestampText
}

// readTime parses the string v as a date or a timestamp of the given type.
func readTime(parse javatime.Parser, v row.Value, to types.Type) (row.Value, error) {
	t, _, ok := parse(string(v.Text()))
	if !ok || t.Year() > lastYear {
		return null, cannotRead(v, to)
	}
	return valueAt(t, to)
}

// parseTime builds TO_TIMESTAMP, TO_DATE and UNIX_TIMESTAMP. The last of them has an integer type,
// and gives seconds since 1970.
func parseTime(e *expr.Expr, args []Eval) (Eval, error) {
	millis, err := parseMillis(e, args)
	return then(millis, func(v row.Value) (row.Value, error) {
		if e.Type.IsInteger() {
			return row.OfInt(floorTo(v.Int(), 1000) / 1000), nil
		}
		return timeValue(v.Int(), e.Type)
	}), err
}

// parseMillis returns an evaluator that reads the first argument of e as milliseconds since 1970.
// If the call has a pattern, it tries that pattern exactly, and then as leniently as Flink. Without
// one, it accepts the texts of a cast, or for UNIX_TIMESTAMP those of lenientText.
func parseMillis(e *expr.Expr, args []Eval) (Eval, error) {
	if len(args) > 1 {
		flink, zoneErr := parseAsFlink(e)
		eval, patternErr := orElse(parseExactly, flink)(e, args)
		return eval, cmp.Or(patternErr, zoneErr)
	}

	parse := castParser(e.Type)
	// This is UNIX_TIMESTAMP, which Flink computes with Java's lenient SimpleDateFormat.
	if hasOldPatterns(e) {
		parse = lenientText
	}
	return then(args[0], func(v row.Value) (row.Value, error) {
		return readTime(parse, v, types.Of(types.Timestamp))
	}), nil
}

// parseExactly reads the milliseconds of a text that fits the pattern of e.
func parseExactly(e *expr.Expr, args []Eval) (Eval, error) {
	pattern, err := patternOf(e)
	if err != nil {
		return nil, err
	}
	return delegate("parseTime", withZone(e, operand{eval: args[0]}, pattern)...)
}

// parseAsFlink reads the further texts that Flink takes for the pattern of e.
func parseAsFlink(e *expr.Expr) (fallback, error) {
	parse := javatime.Lenient(e.Args[1].Name)
	if e.Type.IsTimestamp() {
		parse = javatime.Smart(e.Args[1].Name).Or(javatime.Escape)
	}

	rules, err := zoneOf(e)
	return func(text row.Value, cause error) (row.Value, error) {
		t, hasOffset, ok := parse(string(text.Text()))
		if !ok || t.Year() > lastYear {
			return null, cause
		}

		millis := t.UnixMilli()
		if !hasOffset {
			millis = zone.Instant(rules, millis)
		}
		return timeValue(millis, types.Of(types.Timestamp))
	}, err
}

// zoneOf returns the zone in the third argument of a call, or UTC.
func zoneOf(e *expr.Expr) (*time.Location, error) {
	if len(e.Args) < 3 {
		return time.UTC, nil
	}
	return zone.Load(e.Args[2].Name)
}

// convertZone builds CONVERT_TZ(text, fromZone, toZone). It reads the text as a local time in the
// first zone, and writes that instant in the second as yyyy-MM-dd HH:mm:ss.
func convertZone(e *expr.Expr, args []Eval) (Eval, error) {
	operands := operandsOf(e, args)
	operands[0] = operand{eval: then(args[0], ownSpelling)}
	millis, fromErr := delegate("toMillis", operands[:2]...)
	text, toErr := delegate("formatTime", operand{eval: millis}, fixed(row.OfString(secondsPattern)), operands[2])
	return text, cmp.Or(fromErr, toErr)
}

// ownSpelling rewrites a text that lenientText accepts into a form that package timetext reads,
// which the function toMillis needs. It returns null for a text that is no time.
func ownSpelling(v row.Value) (row.Value, error) {
	t, hasOffset, ok := lenientText(string(v.Text()))
	switch {
	case !ok || t.Year() > lastYear:
		return null, nil
	case hasOffset:
		return row.OfString(t.Format(time.RFC3339)), nil
	}
	return row.OfString(t.Format(time.DateTime)), nil
}
