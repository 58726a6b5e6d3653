package service

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/nearest"
)

// jsonScanner reads JSON in one pass. The field at is the offset of the next token in data: every
// method skips the white space after what it has read.
type jsonScanner struct {
	data []byte
	at   int
	// text receives the strings that have escape sequences.
	text *[]byte
}

// spaces has a bit for each character of white space.
const spaces uint64 = 1<<' ' | 1<<'\t' | 1<<'\r' | 1<<'\n'

// advance moves to the given offset, and then past any white space.
func (s *jsonScanner) advance(to int) {
	for to < len(s.data) && s.data[to] <= ' ' && spaces>>s.data[to]&1 != 0 {
		to++
	}
	s.at = to
}

func (s *jsonScanner) sees(c byte) bool { return s.at < len(s.data) && s.data[s.at] == c }

// take steps over c, and reports whether it was next.
func (s *jsonScanner) take(c byte) bool {
	if !s.sees(c) {
		return false
	}
	s.advance(s.at + 1)
	return true
}

// word steps over a literal such as null, and reports whether it was next.
func (s *jsonScanner) word(w string) bool {
	if !s.sees(w[0]) || !bytes.HasPrefix(s.data[s.at:], []byte(w)) {
		return false
	}
	s.advance(s.at + len(w))
	return true
}

func (s *jsonScanner) syntax(want string) error {
	return &lazyjson.SyntaxError{Offset: s.at, Want: want}
}

// value returns the validated text of a value of any type.
func (s *jsonScanner) value() ([]byte, error) {
	start := s.at
	end, err := lazyjson.Skip(s.data, start)
	if err != nil {
		return nil, err
	}
	s.advance(end)
	return s.data[start:end:end], nil
}

// mismatch returns the error for a next value that does not have the wanted type.
func (s *jsonScanner) mismatch(want string) error {
	text, err := s.value()
	if err != nil {
		return err
	}
	return wrongValue(text, want)
}

func wrongValue(text []byte, want string) error {
	switch text[0] {
	case '{':
		return errors.New("is an object, expected " + want)
	case '[':
		return errors.New("is an array, expected " + want)
	case '"':
		return errors.New("is a string, expected " + want)
	}
	return fmt.Errorf("is %s, expected %s", clip.Middle(string(text), maxQuotedBytes), want)
}

// str returns the characters of a string. The result is never nil.
func (s *jsonScanner) str() ([]byte, error) {
	if !s.sees('"') {
		return nil, s.mismatch("a string")
	}
	if text, ok := s.plainString(); ok {
		return text, nil
	}
	quoted, err := s.value()
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(quoted, '\\') < 0 {
		return slices.Clip(quoted[1 : len(quoted)-1]), nil
	}
	start := len(*s.text)
	*s.text, err = lazyjson.Unquote(*s.text, quoted)
	return since(*s.text, start), err
}

// plainString reads the next string if it is ASCII without escape sequences, as most names are.
func (s *jsonScanner) plainString() (text []byte, ok bool) {
	text = s.data[s.at+1:]
	for i, c := range text {
		if c == '"' {
			s.advance(s.at + i + 2)
			return text[:i:i], true
		}
		if c < ' ' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
	}
	return nil, false
}

func (s *jsonScanner) boolean() (bool, error) {
	switch {
	case s.word("true"):
		return true, nil
	case s.word("false"):
		return false, nil
	}
	return false, s.mismatch("true or false")
}

// integer reads a whole number from least to most. want describes it.
func (s *jsonScanner) integer(least, most int64, want string) (int64, error) {
	text, err := s.value()
	if err != nil {
		return 0, err
	}
	n, ok := parseInteger(text)
	if !ok || n < least || n > most {
		return 0, wrongValue(text, want)
	}
	return n, nil
}

// parseInteger returns the exact value of valid JSON such as 12, 12.0 or 1.2e1. It reports false for
// anything but a whole number in the range of int64.
func parseInteger(text []byte) (int64, bool) {
	if n, ok := parseDigits(text); ok {
		return n, true
	}
	text, negative := bytes.CutPrefix(text, []byte("-"))
	if text[0] < '0' || text[0] > '9' {
		return 0, false
	}
	var exponent int64
	if i := max(bytes.IndexByte(text, 'e'), bytes.IndexByte(text, 'E')); i >= 0 {
		// An exponent that is out of range becomes the nearest one, which has the same effect.
		exponent, _ = strconv.ParseInt(string(text[i+1:]), 10, 32)
		text = text[:i]
	}
	// The exponent moves the point: 1.25e1 has 1+1 digits before it.
	whole, _, _ := bytes.Cut(text, []byte("."))
	n, ok := leadingDigits(text, int64(len(whole))+exponent)
	if negative {
		return int64(-n), ok && n <= -math.MinInt64
	}
	return int64(n), ok && n <= math.MaxInt64
}

// parseDigits is the fast path of parseInteger: only digits, and too few to overflow.
func parseDigits(text []byte) (n int64, ok bool) {
	const maxDigits = 18
	for _, c := range text {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	return n, len(text) <= maxDigits
}

// leadingDigits returns the integer that consists of the first count digits of decimal. It ignores
// the point, and pads with zeros: 1.2 gives 12 for a count of 2, and 120 for 3. It reports false if
// a later digit is not 0, or if the number is too large.
func leadingDigits(decimal []byte, count int64) (n uint64, ok bool) {
	const limit = math.MaxUint64/10 - 1
	for _, c := range decimal {
		switch {
		case c == '.':
		case count > 0 && n <= limit:
			n = n*10 + uint64(c-'0')
			count--
		case count > 0 || c != '0':
			return 0, false
		}
	}
	for ; count > 0 && n != 0; count-- {
		if n > limit {
			return 0, false
		}
		n *= 10
	}
	return n, true
}

// array calls element at the start of each element.
func (s *jsonScanner) array(element func() error) error {
	if !s.take('[') {
		return s.mismatch("an array")
	}
	for i := 0; !s.take(']'); i++ {
		if i > 0 && !s.take(',') {
			return s.syntax("',' or ']'")
		}
		if err := element(); err != nil {
			return atIndex(i, err)
		}
	}
	return nil
}

// object calls member at the start of each member's value.
func (s *jsonScanner) object(member func(name []byte) error) error {
	if !s.take('{') {
		return s.mismatch("an object")
	}
	for first := true; !s.take('}'); first = false {
		if !first && !s.take(',') {
			return s.syntax("',' or '}'")
		}
		if !s.sees('"') {
			return s.syntax("a field name")
		}
		name, err := s.str()
		if err != nil {
			return err
		}
		if !s.take(':') {
			return s.syntax("':'")
		}
		if err := member(name); err != nil {
			return err
		}
	}
	return nil
}

// fields reads an object whose members are among known, each at most once. It calls field at the
// start of each value. A null counts as absent, except in known[0]. That null reaches field, which
// can reject it or give it a meaning, as it does for the member state of an outcome.
func (s *jsonScanner) fields(known []string, field func(name string) error) error {
	var seen uint
	return s.object(func(name []byte) error {
		i := slices.IndexFunc(known, func(k string) bool { return k == string(name) })
		switch {
		case i < 0:
			return unknownField(clip.Middle(string(name), maxQuotedBytes), known)
		case seen&(1<<i) != 0:
			return twice(known[i])
		}
		seen |= 1 << i
		if i > 0 && s.word(null) {
			return nil
		}
		if err := field(known[i]); err != nil {
			return at(known[i], err)
		}
		return nil
	})
}

func unknownField(name string, known []string) error {
	return fmt.Errorf("has the unknown field %q%s (expected %s)",
		name, nearest.Hint(name, known), strings.Join(known, ", "))
}
