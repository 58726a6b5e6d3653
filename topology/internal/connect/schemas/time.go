package schemas

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
)

// A timestamp from a schema is text inside the pipeline, with a fixed number of digits. Where an
// expression compares it as text, 2026-01-31T08:00:00.000Z does not equal the constant
// "2026-01-31T08:00:00Z". This file words the messages for such comparisons.

// TimeMismatch tells why comparing the field at path as text would go wrong. t is the type of that
// field. The second operand is either a literal, whose text is in constant, or another field. For a
// field, constant is "" and other is its type. The result is "" if both operands have the same
// form, or if t is nil or no timestamp.
func TimeMismatch(path string, t *schema.Type, constant string, other *schema.Type) string {
	const otherwise = "compare toMillis() of both sides, or declare the field as a timestamp"
	digits, otherDigits := timestampDigits(t), timestampDigits(other)
	switch {
	case digits == 0:
		return ""
	case constant == "" && otherDigits != 0 && otherDigits != digits:
		return fmt.Sprintf("%s is compared as text with a timestamp that has %d digits after the seconds instead "+
			"of %d; %s", path, otherDigits, digits, otherwise)
	case constant == "", constant == logical.Infinity, constant == logical.NegativeInfinity:
		return ""
	}
	layout := "2006-01-02T15:04:05." + strings.Repeat("0", digits) + "Z"
	at, _, ok := timetext.Parse(constant)
	if !ok {
		// The constant is no time at all, so the message shows the form with an example.
		at = time.Date(2026, time.January, 31, 0, 0, 0, 0, time.UTC)
	}
	if same := at.UTC().Format(layout); same != constant {
		return fmt.Sprintf("%s is compared as text with %q, expected the same form, as in %q; or %s",
			path, constant, same, otherwise)
	}
	return ""
}

// NotATime tells why the timestamp at path cannot be compared with a constant. It returns "" if the
// constant is empty or a time, or if t is nil or no timestamp.
func NotATime(path string, t *schema.Type, constant string) string {
	if _, _, ok := timetext.Parse(constant); ok || TimeMismatch(path, t, constant, nil) == "" {
		return ""
	}
	return fmt.Sprintf(`%s is a timestamp and is compared with %q, expected a time such as "2026-01-31T08:00:00Z"`,
		path, constant)
}

// timestampDigits returns the number of digits after the seconds, or 0 if t is nil or no timestamp.
// A string that holds Debezium's ZonedTimestamp (Zoned) counts as a timestamp.
func timestampDigits(t *schema.Type) int {
	switch {
	case t != nil && t.Zoned:
		return logical.ZonedScale
	case t != nil && t.Kind == schema.Timestamp:
		return t.Scale
	}
	return 0
}
