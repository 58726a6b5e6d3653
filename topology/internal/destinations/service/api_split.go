package service

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// space has the white space of JSON.
const space = " \t\r\n"

// maxKeptBody limits the memory that a splitter reuses for the next body.
const maxKeptBody = 64 << 10

var errNoObject = errors.New("the value is not a JSON object")

// splitter divides JSON objects into the body of a request and the fields that give its other parts.
type splitter struct {
	columns []string
	lister  *lazyjson.Lister
	// body and fields are the results of split.
	body   []byte
	fields map[string][]byte
}

func newSplitter(columns []string) splitter {
	return splitter{columns: columns, lister: lazyjson.NewLister(), fields: map[string][]byte{}}
}

// split returns a JSON object without the fields that give parts of the request. It keeps the spelling
// and the order of the other fields. fields has the values of those parts, and of s.columns. Both
// results are valid until the next call.
func (s *splitter) split(object []byte) (body []byte, fields map[string][]byte, _ error) {
	if cap(s.body) > maxKeptBody {
		s.body = nil
	}
	s.body = append(slices.Grow(s.body[:0], len(object)), '{')
	clear(s.fields)

	if names, values, ok := s.lister.List(object); ok {
		from := uint32(0)
		for i, value := range values {
			s.add(names[i], object[from:value.End], value.In(object))
			from = value.End
		}
	} else if !s.addUnlisted(object) {
		return nil, nil, errNoObject
	}
	return append(bytes.TrimSuffix(s.body, []byte(",")), '}'), s.fields, nil
}

// addUnlisted adds the members of a text that the lister has refused, and reports whether it is an
// object. Unlike the lister, it accepts invalid UTF-8, deep nesting and any name.
func (s *splitter) addUnlisted(object []byte) bool {
	d := jsontext.NewDecoder(bytes.NewBuffer(object), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if start, err := d.ReadToken(); err != nil || start.Kind() != '{' {
		return false
	}

	for d.PeekKind() == '"' {
		from := d.InputOffset()
		token, err := d.ReadToken()
		if err != nil {
			return false
		}
		name := token.String()
		value, err := d.ReadValue()
		if err != nil {
			return false
		}

		end := int(d.InputOffset())
		s.add([]byte(name), object[from:end], object[end-len(value):end])
	}
	_, err := d.ReadToken()
	return err == nil && len(bytes.Trim(object[d.InputOffset():], space)) == 0
}

// add takes one member. text ends with the value, and may have a brace, a comma or space before the name.
func (s *splitter) add(name, text, value []byte) {
	part, hasPrefix := bytes.CutPrefix(name, []byte(partPrefix))
	isPart := hasPrefix && slices.Contains(parts, string(part))
	if isPart || slices.ContainsFunc(s.columns, func(column string) bool { return column == string(name) }) {
		s.fields[string(name)] = value
	}
	if !isPart {
		s.body = append(append(s.body, text[bytes.IndexByte(text, '"'):]...), ',')
	}
}
