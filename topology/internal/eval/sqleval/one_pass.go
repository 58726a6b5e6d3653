package sqleval

import (
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/row"
)

// rebuildInOnePass is rebuild for an ARRAY or a ROW as an earlier step has written it: without
// spaces, and with the fields of each ROW in order. It allocates nothing for an element. It returns
// false for any other text and after an error, which rebuildAny then reports.
func rebuildInOnePass(v row.Value, from, to types.Type, change conversion) (row.Value, bool) {
	if v.Kind() != row.IsJSON || !haveOneShape(from, to) {
		return null, false
	}

	p := pass{in: v.Text(), out: make([]byte, 0, len(v.Text())), change: change}
	root := newShape(types.Member{Type: from}, types.Member{Type: to})
	if !p.value(&root) || len(p.in) > 0 || len(p.out) > maxNested {
		return null, false
	}
	result, err := row.FromJSON(p.out)
	return result, err == nil
}

// shape is a value with its old and its new name and type. A pass reads it for each element, which
// is faster than reading a types.Type.
type shape struct {
	was, is types.Member
	// members has the element of an ARRAY or the fields of a ROW. It is nil for a leaf.
	members []shape
}

func newShape(was, is types.Member) shape {
	s := shape{was: was, is: is}
	if !haveOneShape(was.Type, is.Type) {
		return s
	}

	from, to := was.Type.Members(), is.Type.Members()
	s.members = make([]shape, len(from))
	for i := range from {
		s.members[i] = newShape(from[i], to[i])
	}
	return s
}

func haveOneShape(from, to types.Type) bool {
	return from.Kind == to.Kind && (from.Kind == types.Array || from.Kind == types.Struct)
}

// pass holds the unread text and the result so far. Its methods report whether they have succeeded.
type pass struct {
	in, out []byte
	change  conversion
}

func (p *pass) value(s *shape) bool {
	const nullText = "null"
	switch {
	case len(p.in) >= len(nullText) && string(p.in[:len(nullText)]) == nullText:
		return p.copy(len(nullText))
	case s.members == nil:
		return p.leaf(s)
	case s.was.Type.Kind == types.Array:
		return p.array(&s.members[0])
	}
	return p.row(s.members)
}

// copy moves n bytes to the result. It fails if n is 0.
func (p *pass) copy(n int) bool {
	p.out = append(p.out, p.in[:n]...)
	p.in = p.in[n:]
	return n > 0
}

func (p *pass) copyChar(c byte) bool {
	if len(p.in) == 0 || p.in[0] != c {
		return false
	}
	p.out = append(p.out, c)
	p.in = p.in[1:]
	return true
}

func (p *pass) array(element *shape) bool {
	if !p.copyChar('[') {
		return false
	}
	if p.copyChar(']') {
		return true
	}
	for p.value(element) && len(p.out) <= maxNested {
		if !p.copyChar(',') {
			return p.copyChar(']')
		}
	}
	return false
}

func (p *pass) row(fields []shape) bool {
	separator := byte('{')
	for i := range fields {
		f := &fields[i]
		if !p.copyChar(separator) || !p.name(f.was.Name, f.is.Name) || !p.copyChar(':') || !p.value(f) {
			return false
		}
		separator = ','
	}
	return len(fields) > 0 && p.copyChar('}')
}

// name reads the field name was, and writes the name is.
func (p *pass) name(was, is string) bool {
	n := plainString(p.in)
	if n == 0 || string(p.in[1:n-1]) != was {
		return false
	}
	if was == is {
		return p.copy(n)
	}
	p.out = lazyjson.AppendQuoted(p.out, []byte(is))
	p.in = p.in[n:]
	return true
}

// leaf converts a scalar or a MAP.
func (p *pass) leaf(s *shape) bool {
	if p.change == nil && s.was.Type.Kind == types.String && p.copy(plainString(p.in)) {
		return true
	}
	if p.change == nil && s.was.Type.IsInteger() && p.copy(plainInteger(p.in)) {
		return true
	}

	end, err := lazyjson.Skip(p.in, 0)
	if err != nil || p.in[0] <= ' ' {
		return false
	}
	v, err := changeMember(p.in[:end], s.was.Type, s.is.Type, p.change)
	if err != nil {
		return false
	}
	p.in = p.in[end:]
	p.out, err = v.AppendJSON(p.out)
	return err == nil
}

// plainString returns the length of the JSON string at the start of text, or 0 unless that is valid
// UTF-8 without escapes.
func plainString(text []byte) int {
	if len(text) == 0 || text[0] != '"' {
		return 0
	}

	var bits byte
	for i, c := range text[1:] {
		switch {
		case c == '"' && (bits < utf8.RuneSelf || utf8.Valid(text[:i+1])):
			return i + 2
		case c == '"' || c == '\\' || c < ' ':
			return 0
		}
		bits |= c
	}
	return 0
}

// plainInteger returns the length of the positive integer at the start of text, or 0 if it has a
// fraction or an exponent, or may exceed 64 bits.
func plainInteger(text []byte) int {
	const safeDigits = 18
	for i, c := range text {
		switch {
		case c == ',' || c == ']' || c == '}':
			return i
		case c < '0' || c > '9' || i == safeDigits || text[0] == '0':
			return 0
		}
	}
	return 0
}
