// Package javatime reads the texts that Flink's SQL takes as times. Flink has a different parser for
// each group of functions, and they disagree on a text such as 2026-02-30.
package javatime

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Parser reads a text. Without an offset, the time is in UTC.
type Parser func(text string) (t time.Time, hasOffset, ok bool)

// Or returns a Parser that tries other where p fails.
func (p Parser) Or(other Parser) Parser {
	return func(text string) (time.Time, bool, bool) {
		if t, hasOffset, ok := p(text); ok {
			return t, hasOffset, true
		}
		return other(text)
	}
}

// firstGregorianYear is the first whole year in which Java's older classes use today's calendar.
const firstGregorianYear = 1583

// fields are the numbers in a text, which may be out of range.
type fields struct {
	year, month, day, hour, minute, second, millis int
	// nanos is the rest of the millisecond.
	nanos int
	// offset is the offset from UTC in seconds.
	offset    int
	hasOffset bool
}

// carried returns the time with the excess of each field carried over to the next larger one:
// February 30 is a day in March.
func (f *fields) carried() time.Time {
	t := time.Date(f.year, time.Month(f.month), f.day, f.hour, f.minute, f.second-f.offset, f.nanos, time.UTC)
	return t.Add(time.Duration(f.millis) * time.Millisecond)
}

// hasPlausibleDate checks the ranges of the date, but allows 31 days in every month.
func (f *fields) hasPlausibleDate() bool {
	return f.year >= 1 && f.month >= 1 && f.month <= 12 && f.day >= 1 && f.day <= 31
}

func (f *fields) lastDay() int {
	return time.Date(f.year, time.Month(f.month+1), 0, 0, 0, 0, 0, time.UTC).Day()
}

// clamped returns the time as a Parser does. A day beyond the end of its month becomes the last
// day: February 30 is February 28 or 29. 24:00 is the next midnight. Any other field out of range
// makes ok false.
func (f *fields) clamped() (t time.Time, hasOffset, ok bool) {
	isClock := f.hour < 24 && f.minute < 60 && f.second < 60 || f.hour == 24 && f.minute+f.second+f.millis == 0
	ok = isClock && f.hasPlausibleDate()
	f.day = min(f.day, f.lastDay())
	return f.carried(), f.hasOffset, ok
}

var (
	dateForm      = regexp.MustCompile(`^(\d{1,4})(?:-(\d{1,9})(?:-(\d{1,9}))?)?(?: |$)`)
	timestampForm = regexp.MustCompile(`^(\d{4})-(\d\d?)-(\d\d?)(?: (\d\d?):(\d\d?):(\d\d?)(?:\.(\d{0,9}))?)?$`)
	escapeForm    = regexp.MustCompile(`^(\d{4})-(\d\d?)-(\d\d?)(?: (\d{1,9}):(\d{1,9}):(\d{1,9})(?:\.(\d{1,9}))?)?$`)
)

// match reads text with a form whose groups are year, month, day, hour, minute, second and
// fraction, or the first few of those. Without a match, the year is 0, which hasPlausibleDate
// rejects.
func match(form *regexp.Regexp, text string) *fields {
	f := &fields{month: 1, day: 1}
	targets := []*int{&f.year, &f.month, &f.day, &f.hour, &f.minute, &f.second}
	for i, digits := range form.FindStringSubmatch(text) {
		switch {
		case i == 0, digits == "":
		case i > len(targets): // the fraction
			f.millis = millisOf(digits)
			f.nanos, _ = strconv.Atoi((digits + "000000000")[3:9])
		default:
			*targets[i-1], _ = strconv.Atoi(digits) // at most nine digits
		}
	}
	return f
}

// millisOf reads the digits of a fraction.
func millisOf(digits string) int {
	millis, _ := strconv.Atoi((digits + "000")[:3])
	return millis
}

// Date is the Parser of a cast to DATE. It needs only the year, and ignores the text after a space.
func Date(text string) (t time.Time, hasOffset, ok bool) {
	f := match(dateForm, strings.TrimSpace(text))
	return f.carried(), false, f.hasPlausibleDate() && f.day <= f.lastDay()
}

// Timestamp is the Parser of a cast to TIMESTAMP.
func Timestamp(text string) (t time.Time, hasOffset, ok bool) {
	return match(timestampForm, text).clamped()
}

// Escape is the Parser of JDBC's escape format. TO_TIMESTAMP uses it if the pattern does not fit.
func Escape(text string) (t time.Time, hasOffset, ok bool) {
	f := match(escapeForm, strings.TrimSpace(text))
	return f.carried(), false, f.hasPlausibleDate() && f.year >= firstGregorianYear
}
