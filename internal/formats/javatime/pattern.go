package javatime

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// piece is an element of a Java date pattern. The field yyyy is {'y', 4}. A literal byte has the
// count 0.
type piece struct {
	letter byte
	count  int
}

// isNumber reports whether the piece is a numeric field. M and MM are the number of a month, and
// MMM or more is its name.
func (p piece) isNumber() bool {
	return p.count > 0 && (strings.IndexByte("yudHhmsS", p.letter) >= 0 || p.letter == 'M' && p.count < 3)
}

// split cuts a pattern into runs of one letter, such as yyyy, and literal characters. Text in
// single quotes is literal, and two single quotes stand for one.
func split(pattern string) (pieces []piece) {
	quoted := false
	for pattern != "" {
		c, length := pattern[0], 1
		switch {
		case strings.HasPrefix(pattern, "''"):
			length = 2
			pieces = append(pieces, piece{letter: c})
		case c == '\'':
			quoted = !quoted
		case !quoted && (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'):
			length = len(pattern) - len(strings.TrimLeft(pattern, pattern[:1]))
			pieces = append(pieces, piece{c, length})
		default:
			pieces = append(pieces, piece{letter: c})
		}
		pattern = pattern[length:]
	}
	return pieces
}

// Lenient returns the Parser of a SimpleDateFormat. It takes numbers of any width and range, and
// ignores the text after the pattern. It refuses years before firstGregorianYear, for which that
// class uses the Julian calendar.
func Lenient(pattern string) Parser {
	pieces := split(pattern)
	return func(text string) (time.Time, bool, bool) {
		s := scanner{rest: text, lenient: true}
		ok := s.scan(pieces)
		t := s.carried()
		return t, s.hasOffset, ok && t.Year() >= firstGregorianYear
	}
}

// Smart returns the Parser of a DateTimeFormatter with Java's ResolverStyle.SMART. The whole text
// must fit the pattern.
func Smart(pattern string) Parser {
	pieces := split(pattern)
	return func(text string) (time.Time, bool, bool) {
		s := scanner{rest: text}
		if !s.scan(pieces) || s.rest != "" {
			return time.Time{}, false, false
		}
		return s.clamped()
	}
}

// scanner reads the fields of one text.
type scanner struct {
	fields
	rest    string // the unread text
	lenient bool   // true for the rules of Lenient, false for those of Smart
	// halfDay is 1 for PM. It counts if the hour is that of a 12-hour clock.
	halfDay     int
	twelveHours bool
}

// scan reads all pieces into s.fields, and reports whether the text fits them. A field that the
// pattern lacks is that of 1970-01-01 00:00.
func (s *scanner) scan(pieces []piece) bool {
	s.fields = fields{year: 1970, month: 1, day: 1}
	for i, p := range pieces {
		if !s.read(p, i+1 < len(pieces) && pieces[i+1].isNumber()) {
			return false
		}
	}
	if s.twelveHours {
		s.hour += 12 * s.halfDay
	}
	return true
}

var (
	months   = strings.Fields("January February March April May June July August September October November December")
	weekdays = strings.Fields("Sunday Monday Tuesday Wednesday Thursday Friday Saturday")
	halfDays = []string{"AM", "PM"}
)

// read takes one piece. abuts is true if a number follows without a separator.
func (s *scanner) read(p piece, abuts bool) (ok bool) {
	if p.count == 0 {
		s.rest, ok = strings.CutPrefix(s.rest, string([]byte{p.letter}))
		return ok
	}

	switch {
	case p.isNumber():
		return s.number(p, abuts)
	case p.letter == 'M':
		s.month, ok = s.name(months, p)
		s.month++
	case p.letter == 'E':
		_, ok = s.name(weekdays, p)
	case p.letter == 'a':
		s.halfDay, ok = s.name(halfDays, p)
	case p.letter == 'X', p.letter == 'Z':
		return s.zone(p)
	}
	return ok
}

// name consumes one of names and returns its index. A lenient scanner takes the full name or its
// first three letters. Otherwise the pattern decides: MMMM needs the full name, and MMM the short
// one.
func (s *scanner) name(names []string, p piece) (index int, ok bool) {
	for i, long := range names {
		short := long[:min(len(long), 3)]
		if (s.lenient || p.count > 3) && s.word(long) || (s.lenient || p.count <= 3) && s.word(short) {
			return i, true
		}
	}
	return 0, false
}

// word consumes want if it comes next, and reports whether it did. A lenient scanner ignores case.
func (s *scanner) word(want string) bool {
	next := s.rest[:min(len(want), len(s.rest))]
	found := next == want || s.lenient && strings.EqualFold(next, want)
	if found {
		s.rest = s.rest[len(next):]
	}
	return found
}

// offsetForms has the offset that each pattern letter reads: Z or +01:00 for X, and +0100 for Z.
// The groups are the sign, the hours and the minutes.
var offsetForms = map[byte]*regexp.Regexp{
	'X': regexp.MustCompile(`^(?:Z|([+-])([01]\d):([0-5]\d))`),
	'Z': regexp.MustCompile(`^([+-])([01]\d)([0-5]\d)`),
}

func (s *scanner) zone(p piece) bool {
	groups := offsetForms[p.letter].FindStringSubmatch(s.rest)
	if groups == nil {
		return false
	}

	hours, _ := strconv.Atoi(groups[1] + groups[2]) // 0 for Z
	minutes, _ := strconv.Atoi(groups[1] + groups[3])
	s.offset, s.hasOffset = 3600*hours+60*minutes, true
	s.rest = s.rest[len(groups[0]):]
	return true
}

// maxDigits limits a number, so that no time overflows.
const maxDigits = 9

// number reads the digits of the field p. abuts is true if another number follows without a
// separator, as in yyyyMMdd, so that the field has a fixed width. Unless the scanner is lenient, a
// repeated letter fixes the width too, and all of those digits must be there.
func (s *scanner) number(p piece, abuts bool) bool {
	text := s.rest
	if abuts || !s.lenient && p.count > 1 {
		if len(text) < p.count {
			return false
		}
		text = text[:p.count]
	}

	available := len(text)
	if s.lenient {
		text = strings.TrimLeft(text, " \t")
	}
	after := strings.TrimLeft(text, "0123456789")
	digits := text[:len(text)-len(after)]
	s.rest = s.rest[available-len(after):]

	return digits != "" && len(digits) <= maxDigits && (s.lenient || len(digits) >= p.count) && s.set(p, digits)
}

// set stores digits in the field of p. It reports false only for an hour above 12 on a 12-hour
// clock, unless the scanner is lenient. Two digits for yy are a year from 1969 to 2068.
func (s *scanner) set(p piece, digits string) bool {
	n, _ := strconv.Atoi(digits)
	switch p.letter {
	case 'y', 'u':
		s.year = n
		if p.count == 2 && len(digits) == 2 {
			s.year = 1969 + (n+31)%100 // as in strptime; Java's century depends on the class and on today's date
		}
	case 'M':
		s.month = n
	case 'd':
		s.day = n
	case 'H':
		s.hour = n
	case 'h':
		s.hour, s.twelveHours = n, true
		if n == 12 {
			s.hour = 0
		}
		return s.lenient || n <= 12
	case 'm':
		s.minute = n
	case 's':
		s.second = n
	case 'S':
		// SimpleDateFormat reads a count, so .5 is 5 ms. DateTimeFormatter reads a fraction: 500
		// ms.
		s.millis = n
		if !s.lenient {
			s.millis = millisOf(digits)
		}
	}
	return true
}
