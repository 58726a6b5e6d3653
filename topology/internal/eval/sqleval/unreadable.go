package sqleval

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file words the error for a value that cannot be read as its SQL type. It guesses from the
// text what the value is instead, and advises how to read that.

// unreadableError is the error of a value that does not fit a type. It finds its advice only when it is
// printed, because TRY_CAST drops most of these errors. It quotes no value but the
// name of NaN or of an infinity.
type unreadableError struct {
	// kind names the type that the value has, for the message.
	kind string
	// text is the start of the value.
	text string
	to   types.Type
}

func cannotRead(v row.Value, to types.Type) error {
	const enough = 64
	text := v.Text()
	if v.IsNumber() {
		text = strconv.AppendFloat(nil, v.Float(), 'f', -1, 64)
	}
	return &unreadableError{function.TypeOf(v), string(text[:min(len(text), enough)]), to}
}

func (e *unreadableError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("the %s cannot be read as %s: %s", e.kind, e.to, e.advice()), ": ")
}

const (
	// asString begins a hint. The error may come from reading a column that is declared with
	// another type, or from the CAST of a column that is a STRING already, so the wording must suit
	// both.
	asString   = "make sure that the column is a STRING, and use "
	ofDebezium = "for a table from Debezium, set 'weir.encoding.time' to the connector's time.precision.mode, " +
		"by default 'adaptive' or for MySQL 'adaptive_time_microseconds', and declare the column as in the database"
)

var (
	// These patterns recognize common forms of text. yearLast matches 04.03.2026, and captures the
	// separator, the year and the time of day. compactDate matches 20260304, beyondDay 25:00:00,
	// withComma 1234,5, withGroups 1,234.50, withSigns $12 or 12%, paddedBase64 AeI=, and
	// startOfTime 2026-03-04 or 08:00:00.
	yearLast     = regexp.MustCompile(`^\d\d?([-/.])\d\d?[-/.](\d{4}|\d\d)( \d\d?:\d\d(:\d\d)?)?$`)
	compactDate  = regexp.MustCompile(`^(19|20)\d\d[01]\d[0-3]\d$`)
	beyondDay    = regexp.MustCompile(`^(-\d+|2[4-9]|[3-9]\d|\d{3,}):`)
	withComma    = regexp.MustCompile(`^[-+]?\d[\d.]*,[\d.,]+$`)
	withGroups   = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$`)
	withSigns    = regexp.MustCompile(`\d.*[\p{Sc}%'’\p{Zs}]|[\p{Sc}\p{Zs}].*\d`)
	paddedBase64 = regexp.MustCompile(`^[A-Za-z0-9+/]+==?$`)
	startOfTime  = regexp.MustCompile(`^(\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d)`)

	// notFinite matches what other programs write for NaN and the infinities, such as nan, -Inf, ∞
	// and 1.#INF. It captures the sign, and the spelling if that is one of NaN.
	notFinite = regexp.MustCompile(`(?i)^([-+]?)(?:(\.?[qs]?nan(?:\(\w*\))?|1\.#(?:ind|[qs]nan)0*)|` +
		`\.?inf(?:inity)?|∞|1\.#inf0*)$`)
)

// advice returns a hint that depends on the wanted type, or "" if there is none.
func (e *unreadableError) advice() string {
	switch {
	case e.to.IsTime():
		return e.timeAdvice()
	case e.to.Kind == types.Time && beyondDay.MatchString(e.text):
		return "it is outside 00:00 to 23:59:59; if the database has such times, declare the column as BIGINT or " +
			"STRING; otherwise, " + ofDebezium
	case e.to.Kind == types.Time:
		return "expected 08:30:00 or the milliseconds of a day; a larger number probably counts microseconds; " + ofDebezium
	case e.to.Kind == types.Double && notFinite.MatchString(e.text):
		return e.notFiniteAdvice()
	case e.to.IsNumber():
		return e.numberAdvice()
	case e.to.Kind == types.Bytes:
		return "expected base64 with padding; for a table from Debezium, set 'weir.encoding.binary' to the connector's " +
			"binary.handling.mode, such as 'hex'"
	}
	return ""
}

// epochUnits has the expression that reads a column x in each unit.
var epochUnits = []struct {
	size       time.Duration
	name, read string
}{
	{time.Second, "seconds", "TO_TIMESTAMP_LTZ(x, 0)"},
	{time.Millisecond, "milliseconds", "TO_TIMESTAMP_LTZ(x, 3)"},
	{time.Microsecond, "microseconds", "TO_TIMESTAMP_LTZ(x / 1000, 3); " + ofDebezium},
	{time.Nanosecond, "nanoseconds", "TO_TIMESTAMP_LTZ(x / 1000000, 3); " + ofDebezium},
}

// timeAdvice guesses from the text which other form of a time it has, such as epoch seconds,
// 04.03.2026 or the day number of a spreadsheet, and tells how to read that form.
func (e *unreadableError) timeAdvice() string {
	expected, parse := "expected a form such as 2026-03-04 08:00:00", "TO_TIMESTAMP"
	if e.to.Kind == types.Date {
		expected, parse = "expected a form such as 2026-03-04", "TO_DATE"
	}

	whole, _, hasFraction := strings.Cut(e.text, ".")
	n, notNumber := strconv.ParseInt(whole, 10, 64)
	numberType := "BIGINT"
	if hasFraction {
		numberType = "DOUBLE"
	}
	for _, unit := range epochUnits {
		if timetext.IsRecent(n, unit.size) {
			return fmt.Sprintf("it probably counts epoch %s; declare the column as %s, and use %s",
				unit.name, numberType, unit.read)
		}
	}

	switch parts := yearLast.FindStringSubmatch(e.text); {
	case parts != nil:
		clock := [...]string{"", " H:mm", " H:mm:ss"}[strings.Count(parts[3], ":")]
		rest := parts[1] + strings.Repeat("y", len(parts[2])) + clock
		return fmt.Sprintf("%s; this form may start with the day or the month, so %s%s(x, '%s') or %[3]s(x, '%[5]s')",
			expected, asString, parse, "d"+parts[1]+"M"+rest, "M"+parts[1]+"d"+rest)
	case strings.HasPrefix(e.text, "0000-00-00"):
		return "it is MySQL's zero date; add zeroDateTimeBehavior=CONVERT_TO_NULL to the URL of a jdbc table; " +
			"for rows that are in a topic already, " + asString + "TRY_CAST"
	case compactDate.MatchString(e.text):
		return expected + "; " + asString + "TO_DATE(x, 'yyyyMMdd')"
	case notNumber == nil && len(whole) == len("46085"):
		return expected + "; for the day of a spreadsheet, " + asString +
			"TIMESTAMPADD(DAY, CAST(x AS INT), DATE '1899-12-30')"
	case notNumber == nil, strings.HasSuffix(e.text, "Z"):
		return expected + ", in the years 1 to 9999; " + ofDebezium
	}
	return expected + "; for another form, " + asString + parse + " with a pattern"
}

// notFiniteAdvice tells how to read another spelling of NaN or of an infinity.
func (e *unreadableError) notFiniteAdvice() string {
	parts := notFinite.FindStringSubmatch(e.text)
	known := strings.TrimPrefix(parts[1], "+") + "Infinity"
	if parts[2] != "" {
		known = "NaN"
	}
	return fmt.Sprintf("it is infinite or not a number, which must be spelled NaN, Infinity or -Infinity; "+
		"%sCAST(IF(x = '%s', '%s', x) AS DOUBLE)", asString, e.text, known)
}

// numberAdvice guesses why the text is no number: it has commas, is base64, is a time, or has signs
// such as a currency. It returns "" for any other text that should be an integer.
func (e *unreadableError) numberAdvice() string {
	expected := "expected a form such as 1234.50; " + asString
	if e.to.IsInteger() {
		expected = "expected a form such as 1234; " + asString
	}
	switch {
	case withComma.MatchString(e.text):
		return expected + e.commaAdvice()
	case paddedBase64.MatchString(e.text):
		return "it is probably a decimal in base64; for a table from Debezium, declare the column as DECIMAL with " +
			"the scale that it has in the database, and set 'weir.encoding.decimal' = 'precise'"
	case startOfTime.MatchString(e.text), strings.HasSuffix(e.text, "infinity"):
		return "it is a time; declare the column as TIMESTAMP, DATE or TIME; for the number of a time in the key of " +
			"a table from Debezium, set 'weir.encoding.time' = 'schema'"
	case withSigns.MatchString(e.text):
		return expected + "REPLACE to remove the other characters before a CAST"
	case !e.to.IsInteger():
		return expected + "TRY_CAST to get null for other values"
	}
	return ""
}

// commaAdvice tells how to read a number with commas. 1,5 has a decimal comma, 1,234,567 has commas
// between thousands, and 1,234 may have either, so it gets both hints. The hint suggests removing
// points only if the value has one, as 1.234,5 does. Other rows may use the point as a decimal
// point, and removing it would change their values.
func (e *unreadableError) commaAdvice() string {
	decimalComma := fmt.Sprintf("CAST(REPLACE(x, ',', '.') AS %s) for a decimal comma", e.to)
	thousands := fmt.Sprintf("CAST(REPLACE(x, ',', '') AS %s) for commas between thousands", e.to)
	hasPoint, hasOneComma := strings.Contains(e.text, "."), strings.Count(e.text, ",") == 1

	switch isGrouped := withGroups.MatchString(e.text); {
	case isGrouped && hasOneComma && !hasPoint:
		return decimalComma + ", or " + thousands
	case isGrouped, !hasOneComma:
		return thousands
	case hasPoint:
		return fmt.Sprintf("CAST(REPLACE(REPLACE(x, '.', ''), ',', '.') AS %s) for a decimal comma, "+
			"but only if no value has a decimal point", e.to)
	}
	return decimalComma
}
