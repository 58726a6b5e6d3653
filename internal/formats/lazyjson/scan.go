// Package lazyjson reads single members of a JSON object straight from its bytes, without building
// a tree. The whole text is validated in the same pass (RFC 8259, in UTF-8), so an invalid document
// is found whichever members are asked for.
//
// The functions of this file use a plain scanner. [Finder] and [Lister] are faster for a stream of
// similar objects. In this package, the "end" of a value is the index of the byte after it.
package lazyjson

import (
	"bytes"
	"fmt"
)

// maxDepth bounds how deep objects and arrays may nest; deeper text is refused rather than recursed into.
const maxDepth = 200

// SyntaxError tells where a text stops being JSON.
type SyntaxError struct {
	// Offset is the byte offset of the error, from 0.
	Offset int
	// Want describes what was expected there.
	Want string
}

// Error implements error.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("not JSON: expected %s at byte %d", e.Want, e.Offset)
}

// Fields finds members of the JSON object data: out[i] becomes the text of the member called
// names[i], as a view into data, or nil if there is none. The last of duplicate members wins, as in
// encoding/json. A text that is JSON but not an object has no members. A leading byte order mark is
// skipped.
func Fields(data []byte, names []string, out [][]byte) error {
	clear(out)
	s := scanner{data: data, at: len(data) - len(TrimBOM(data))}
	s.space()
	var err error
	if s.peek() == '{' && len(names) > 0 {
		err = s.object(0, func(key, value []byte) {
			if i := indexOf(key, names); i >= 0 {
				out[i] = value
			}
		})
	} else {
		err = s.value(0)
	}
	if err != nil {
		return explain(data, err)
	}
	return s.end()
}

// indexOf returns the index in names of a valid quoted name, or -1.
func indexOf(quoted []byte, names []string) int {
	key := quoted[1 : len(quoted)-1]
	if bytes.IndexByte(key, '\\') >= 0 {
		key, _ = Unquote(nil, quoted)
	}
	for i, name := range names {
		if string(key) == name {
			return i
		}
	}
	return -1
}

// Elements calls f with the text of each element of the JSON array data, in order, until f returns an error.
func Elements(data []byte, f func(element []byte) error) error {
	s := scanner{data: data, lenient: true}
	s.space()
	if s.peek() != '[' {
		return s.fault("an array")
	}
	var inner error
	err := s.array(0, func(element []byte) {
		if inner == nil {
			inner = f(element)
		}
	})
	if err == nil {
		err = s.end()
	}
	if err != nil {
		return err
	}
	return inner
}

// scanner walks over JSON text. at is the next byte to look at.
type scanner struct {
	data []byte
	at   int
	// lenient skips the checks inside strings. Elements and Members take apart values that were
	// accepted before, and stored state may hold some that were accepted without those checks.
	lenient bool
}

func (s *scanner) fault(want string) error { return &SyntaxError{Offset: s.at, Want: want} }

func (s *scanner) tooDeep() error {
	return s.fault(fmt.Sprintf("at most %d levels of nesting", maxDepth))
}

// peek returns the next byte, 0 at the end of the text (which no valid text contains outside of strings).
func (s *scanner) peek() byte {
	if s.at < len(s.data) {
		return s.data[s.at]
	}
	return 0
}

func (s *scanner) space() {
	for s.at < len(s.data) && s.data[s.at] <= ' ' {
		switch s.data[s.at] {
		case ' ', '\t', '\n', '\r':
			s.at++
		default:
			return
		}
	}
}

// end fails unless only white space remains.
func (s *scanner) end() error {
	s.space()
	if s.at != len(s.data) {
		return s.fault("the end of the value")
	}
	return nil
}

// value steps over one value of any kind.
func (s *scanner) value(depth int) error {
	switch c := s.peek(); {
	case c == '"':
		return s.str()
	case c == '{':
		return s.object(depth, nil)
	case c == '[':
		return s.array(depth, nil)
	case c == '-' || c >= '0' && c <= '9':
		return s.number()
	case c == 't':
		return s.word("true")
	case c == 'f':
		return s.word("false")
	case c == 'n':
		return s.word("null")
	}
	return s.fault("a value")
}

func (s *scanner) word(w string) error {
	if s.at+len(w) > len(s.data) || string(s.data[s.at:s.at+len(w)]) != w {
		return s.fault("a value")
	}
	s.at += len(w)
	return nil
}

// number steps over a number. As JSON demands, a leading zero is the whole integer part.
func (s *scanner) number() error {
	if s.peek() == '-' {
		s.at++
	}
	if s.peek() == '0' {
		s.at++
	} else if err := s.digits(); err != nil {
		return err
	}
	if s.peek() == '.' {
		s.at++
		if err := s.digits(); err != nil {
			return err
		}
	}
	if c := s.peek(); c == 'e' || c == 'E' {
		s.at++
		if c := s.peek(); c == '+' || c == '-' {
			s.at++
		}
		return s.digits()
	}
	return nil
}

func (s *scanner) digits() error {
	start := s.at
	s.at = skipDigits(s.data, start)
	if s.at == start {
		return s.fault("a digit")
	}
	return nil
}

// object steps over an object and calls member, where that is not nil, with the quoted name and the text of each value.
func (s *scanner) object(depth int, member func(key, value []byte)) error {
	depth++
	if depth > maxDepth {
		return s.tooDeep()
	}
	s.at++
	s.space()
	if s.peek() == '}' {
		s.at++
		return nil
	}
	for {
		key, err := s.name()
		if err != nil {
			return err
		}
		start := s.at
		if err := s.value(depth); err != nil {
			return err
		}
		if member != nil {
			member(key, s.data[start:s.at])
		}
		if more, err := s.next('}', "',' or '}'"); !more {
			return err
		}
	}
}

// name steps over the name of a member, its colon and the space around them. It returns the quoted name.
func (s *scanner) name() ([]byte, error) {
	s.space()
	if s.peek() != '"' {
		return nil, s.fault("a field name")
	}
	start := s.at
	if err := s.str(); err != nil {
		return nil, err
	}
	quoted := s.data[start:s.at]
	s.space()
	if s.peek() != ':' {
		return nil, s.fault("':'")
	}
	s.at++
	s.space()
	return quoted, nil
}

// array steps over an array and calls element, where that is not nil, with the text of each element.
func (s *scanner) array(depth int, element func([]byte)) error {
	depth++
	if depth > maxDepth {
		return s.tooDeep()
	}
	s.at++
	s.space()
	if s.peek() == ']' {
		s.at++
		return nil
	}
	for {
		s.space()
		start := s.at
		if err := s.value(depth); err != nil {
			return err
		}
		if element != nil {
			element(s.data[start:s.at])
		}
		if more, err := s.next(']', "',' or ']'"); !more {
			return err
		}
	}
}

// next steps over the comma before a further member, or over the closing bracket.
func (s *scanner) next(closing byte, want string) (more bool, err error) {
	s.space()
	switch s.peek() {
	case ',':
		s.at++
		return true, nil
	case closing:
		s.at++
		return false, nil
	}
	return false, s.fault(want)
}

// Members calls f with the unquoted name and the text of each member of the JSON object data, in order, until f returns
// an error. The name is a view into data, or has memory of its own.
func Members(data []byte, f func(name, value []byte) error) error {
	s := scanner{data: data, lenient: true}
	s.space()
	if s.peek() != '{' {
		return s.fault("an object")
	}
	var inner error
	err := s.object(0, func(quoted, value []byte) {
		if inner != nil {
			return
		}
		name := quoted[1 : len(quoted)-1 : len(quoted)-1]
		if bytes.IndexByte(name, '\\') >= 0 {
			name, inner = Unquote(nil, quoted)
		}
		if inner == nil {
			inner = f(name, value)
		}
	})
	if err == nil {
		err = s.end()
	}
	if err != nil {
		return err
	}
	return inner
}

// Value validates data and returns it without byte order mark and surrounding space.
func Value(data []byte) ([]byte, error) {
	if err := Fields(data, nil, nil); err != nil {
		return nil, err
	}
	return Trim(data), nil
}

// Skip validates the value that starts at data[at], and returns the index of the byte after it.
func Skip(data []byte, at int) (end int, err error) {
	s := scanner{data: data, at: at}
	err = s.value(0)
	return s.at, err
}
