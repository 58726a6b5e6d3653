package notation

import (
	"bytes"
	"hash/crc32"
	"math"
	"regexp"
	"unicode"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// RespelledHeader is the header of a tombstone whose key has a value that the new rows may spell differently.
// It holds that value. 007 and 7 are one row in an integer column and two in a text column, so only the writer
// of the table can tell whether to apply the tombstone.
const RespelledHeader = "weir.respelled"

// maxParts is the most columns that a key has in PostgreSQL.
const maxParts = 32

// Spelling has, for each part of some keys, the styles that give all its values. A repair stores it.
type Spelling []styles

// styles is a set of ways to write numbers, times, UUIDs or booleans. Two spellings of a value have no style
// in common. The zero value stands for any other text.
type styles struct {
	// Frame is a checksum of all that the other fields leave open, such as a plus sign or a time zone.
	Frame span `json:"frame"`
	// Width and Scale are the numbers of digits up to which zeros are added before and after the point.
	Width span `json:"width"`
	Scale span `json:"scale"`
	// Case is 0 for small letters, and 1 for capitals.
	Case span `json:"case"`
}

// span has a least and a greatest number. It is empty if they are out of order.
type span [2]uint32

func (s span) and(other span) span { return span{max(s[0], other[0]), min(s[1], other[1])} }
func (s span) isEmpty() bool       { return s[0] > s[1] }

func (s styles) and(other styles) styles {
	switch (styles{}) {
	case s:
		return other
	case other:
		return s
	}
	return styles{s.Frame.and(other.Frame), s.Width.and(other.Width), s.Scale.and(other.Scale), s.Case.and(other.Case)}
}

func (s styles) isEmpty() bool {
	return s.Frame.isEmpty() || s.Width.isEmpty() || s.Scale.isEmpty() || s.Case.isEmpty()
}

// Add narrows s to the styles of a key.
func (s *Spelling) Add(key []byte) {
	eachPart(key, func(i int, value []byte, _ bool) { s.narrow(i, stylesOf(value)) })
}

// Merge narrows s to the styles of other keys.
func (s *Spelling) Merge(other Spelling) {
	for i := range other {
		s.narrow(i, other[i])
	}
}

// AllowMixed drops each demand that neither the keys of s nor the former ones agree on. Times have two
// offsets in a year, for example, although nothing has respelled them.
func (s *Spelling) AllowMixed(former Spelling) {
	allow := func(is *span, was span) {
		if is.isEmpty() && was.isEmpty() {
			*is = span{0, math.MaxUint32}
		}
	}
	for i := range min(len(*s), len(former)) {
		is, was := &(*s)[i], former[i]
		allow(&is.Frame, was.Frame)
		allow(&is.Width, was.Width)
		allow(&is.Scale, was.Scale)
		allow(&is.Case, was.Case)
	}
}

func (s *Spelling) narrow(i int, to styles) {
	if i == len(*s) {
		*s = append(*s, styles{})
	}
	(*s)[i] = (*s)[i].and(to)
}

// Suspicion tells which values count as respelled until the rows prove the opposite. The row 123 does not
// prove that 7 is still 7, because another subtask may have 007.
type Suspicion uint8

// The suspicions.
const (
	NoValues Suspicion = iota
	// Strings are the quoted parts of a key in JSON.
	Strings
	AllValues
)

// Respelled returns the values of a deleted key that the keys of s may spell differently.
func (s *Spelling) Respelled(key []byte, suspect Suspicion) (values [][]byte) {
	eachPart(key, func(i int, value []byte, quoted bool) {
		var rows styles
		if i < len(*s) {
			rows = (*s)[i]
		}
		if mayDiffer(rows, stylesOf(value), suspect, quoted) {
			values = append(values, bytes.Clone(value))
		}
	})
	return values
}

func mayDiffer(rows, deleted styles, suspect Suspicion, quoted bool) bool {
	suspected := suspect == AllValues || suspect == Strings && quoted
	switch (styles{}) {
	case deleted:
		return false
	case rows:
		hasZerosOrCapitals := deleted.Scale[0] > 0 || deleted.Case[0] > 0
		return suspected || deleted.Width[0] > 0 || suspect != NoValues && hasZerosOrCapitals
	}
	common := rows.and(deleted)
	return common.isEmpty() || suspected && common != rows
}

// eachPart visits the values of a list or an object, or else the whole key.
func eachPart(key []byte, visit func(i int, value []byte, quoted bool)) {
	i := 0
	part := func(value []byte) (err error) {
		quoted := value[0] == '"'
		if quoted {
			value, err = lazyjson.Unquote(nil, value)
		}
		if i < maxParts {
			visit(i, value, quoted)
		}
		i++
		return err
	}

	// A valid value gives no errors.
	switch value, err := lazyjson.Value(key); {
	case err != nil || !bytes.ContainsAny(value[:1], `"[{`):
		visit(0, key, false)
	case value[0] == '[':
		_ = lazyjson.Elements(value, part)
	case value[0] == '{':
		_ = lazyjson.Members(value, func(_, member []byte) error { return part(member) })
	default:
		_ = part(value)
	}
}

var (
	numberText = regexp.MustCompile(`^(\s*\+?)-?(\d+)(?:\.(\d+))?((?:[eE][-+]?\d+)?\s*)$`)
	timeText   = regexp.MustCompile(`^(\d+[-:]\d+(?:[-T ]\d+)*(?::\d+)*)(?:\.(\d+))?( ?(?:Z|[-+][\d:]+)?)$`)
	uuidText   = regexp.MustCompile(`^\{?(?:[[:xdigit:]]{4}-?){8}\}?$`)
)

// falseOf has the word for false that goes with each word for a boolean.
var falseOf = map[string]string{
	"true": "false", "false": "false", "t": "f", "f": "f", "yes": "no", "no": "no", "y": "n", "n": "n",
	"on": "off", "off": "off",
}

func stylesOf(value []byte) styles {
	const uuidDigits = 32
	if len(value) > 0 && len(value) < uuidDigits && isDigits(value) { // most keys need no pattern
		return styles{Width: widthOf(value), Case: span{0, 1}}
	}
	if uuidText.Match(value) {
		return styles{Frame: frameOf(withoutDigits(value), nil), Case: caseOf(value)}
	}
	if m := numberText.FindSubmatch(value); m != nil {
		return styles{Frame: frameOf(m[1], m[4]), Width: widthOf(m[2]), Scale: scaleOf(m[3]), Case: span{0, 1}}
	}
	if m := timeText.FindSubmatch(value); m != nil {
		return styles{Frame: frameOf(withoutDigits(m[1]), m[3]), Scale: scaleOf(m[2])}
	}
	if word := falseOf[string(bytes.ToLower(value))]; word != "" {
		return styles{Frame: frameOf([]byte(word), nil), Case: caseOf(value)}
	}
	return styles{}
}

func isDigits(value []byte) bool { return len(bytes.TrimLeft(value, "0123456789")) == 0 }

// frameOf is zero if both texts are empty.
func frameOf(before, after []byte) span {
	sum := crc32.ChecksumIEEE(before) - crc32.ChecksumIEEE(after)<<1
	return span{sum, sum}
}

// withoutDigits replaces each hexadecimal digit by a zero.
func withoutDigits(text []byte) []byte {
	blank := bytes.Clone(text)
	for i, b := range blank {
		if '0' <= b && b <= '9' || 'a' <= b && b <= 'f' || 'A' <= b && b <= 'F' {
			blank[i] = '0'
		}
	}
	return blank
}

func widthOf(whole []byte) span {
	return padding(whole, len(whole) > 1 && whole[0] == '0')
}

func scaleOf(fraction []byte) span { return padding(fraction, bytes.HasSuffix(fraction, []byte("0"))) }

func padding(digits []byte, padded bool) span {
	if padded {
		return span{uint32(len(digits)), uint32(len(digits))}
	}
	return span{0, uint32(len(digits))}
}

func caseOf(text []byte) span {
	cases := span{0, 1}
	if bytes.ContainsFunc(text, unicode.IsUpper) {
		cases[0] = 1
	}
	if bytes.ContainsFunc(text, unicode.IsLower) {
		cases[1] = 0
	}
	return cases
}
