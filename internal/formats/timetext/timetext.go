// Package timetext reads a time in the spellings that people and databases write. Expressions, event
// time, start positions, tests and record files all use it, so they accept the same spellings.
package timetext

import (
	"strings"
	"time"
)

const dateLength = len(time.DateOnly)

// Parse reads RFC 3339 and these variations of it:
//
//   - a space in place of T, and letters in lower case;
//   - no seconds, as in 2026-01-31T08:00Z;
//   - the offsets +0100, +01 and UTC, also after a space;
//   - no offset, or only a date. The time is then in UTC, and hasOffset is false.
func Parse(text string) (t time.Time, hasOffset, ok bool) {
	if len(text) < dateLength || text[len("2006")] != '-' {
		return time.Time{}, false, false
	}
	if t, hasOffset, ok = parseUsual(text); ok {
		return t, hasOffset, true
	}
	return parseByLayout(text)
}

// parseByLayout reads a time with the layouts of package time. text must be at least as long as a
// date.
func parseByLayout(text string) (t time.Time, hasOffset, ok bool) {
	if looksLikeRFC3339(text) { // the time package has a fast path for this layout
		if t, err := time.Parse(time.RFC3339, text); err == nil {
			return t, true, true
		}
	}
	layout, hasOffset := time.DateOnly, false
	if len(text) > dateLength {
		text = strings.ToUpper(text)
		layout, hasOffset = layoutOf(text)
	}
	t, err := time.Parse(layout, text)
	return t, hasOffset, err == nil
}

// looksLikeRFC3339 reports whether text has a T after the date, and ends in Z or in an offset of six
// bytes such as +01:00. text must be at least as long as a date.
func looksLikeRFC3339(text string) bool {
	n := len(text)
	return n > dateLength && text[dateLength] == 'T' && (text[n-1] == 'Z' || text[n-6] == '+' || text[n-6] == '-')
}

// layoutOf returns the only layout that can fit a text with more than a date.
func layoutOf(text string) (layout string, hasOffset bool) {
	separator, clock, offset := "T", text[min(dateLength, len(text)):], ""
	if strings.HasPrefix(clock, " ") {
		separator = " "
	}
	if i := strings.IndexAny(clock, "+-ZU"); i >= 0 {
		clock, offset = clock[:i], clock[i:]
		switch {
		case offset == "UTC":
		case len(offset) == len("+01"):
			offset = "Z07"
		case len(offset) == len("+0100"):
			offset = "Z0700"
		default:
			offset = "Z07:00"
		}
		if strings.HasSuffix(clock, " ") {
			offset = " " + offset
		}
	}
	if strings.Count(clock, ":") == 1 {
		return time.DateOnly + separator + "15:04" + offset, offset != ""
	}
	return time.DateOnly + separator + time.TimeOnly + offset, offset != ""
}
