package jsonschema

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// The limits of a number that is validated. The library computes with exact fractions, so a number
// such as 1e999999999 would take too much time and memory.
const (
	maxNumberBytes    = 1000
	maxExponentDigits = 3
)

var (
	errTooDeep  = fmt.Errorf("the value is nested more than %d levels deep", schema.MaxDepth)
	errTooLarge = fmt.Errorf("the value has more than %d bytes", schema.MaxDecodedBytes)
	errNumber   = fmt.Errorf("a number has more than %d characters, or an exponent of more than %d digits",
		maxNumberBytes, maxExponentDigits)
)

// decoder implements schema.Decoder.
type decoder struct {
	// project is true if only the members in names are written.
	project bool
	// names are the members to look for. The other slices have an element for each.
	names []string
	// labels are the quoted names with a colon. defaults has the defaults of the reader schema
	// (schema.DecodeOptions.Reader), or nil. found has the values in the current payload, or nil.
	labels, defaults, found [][]byte
	// decimals is nil if there are none to convert. converted holds a payload after that conversion.
	decimals  *decimals
	converted []byte
	// unchanged allows the texts that neither compaction nor that conversion changes.
	unchanged *outline
}

// NewDecoder implements schema.Message.
func (m *message) NewDecoder(o schema.DecodeOptions) (schema.Decoder, error) {
	d := &decoder{project: o.Fields != nil}
	// Decimals in a key stay in base64. State is stored under the text of a key, which must not change.
	if !o.Key {
		d.decimals = m.newWalker().decimalsOf(nil, all{m.selected}, 0)
		d.unchanged = d.decimals.outline()
	}
	names, defaults := m.addedDefaults(o.Reader)
	if d.project {
		names = o.Fields
	}
	for _, name := range names {
		if !slices.Contains(d.names, name) {
			d.names, d.defaults = append(d.names, name), append(d.defaults, defaults[name])
			d.labels = append(d.labels, append(lazyjson.AppendQuoted(nil, []byte(name)), ':'))
		}
	}
	d.found = make([][]byte, len(d.names))
	return d, nil
}

// addedDefaults returns the top-level properties with a default that the reader schema declares and
// the writer schema m does not. Expressions were checked against the reader schema, and expect them.
// A reader with several event types has none, because a payload does not tell its type.
func (m *message) addedDefaults(reader schema.Message) (names []string, defaults map[string][]byte) {
	r, ok := reader.(*message)
	if !ok {
		return nil, nil
	}
	w := r.newWalker()
	variants, written := w.objects(r.selected), m.newWalker().objects(m.selected)
	if len(variants) != 1 {
		return nil, nil
	}
	defaults = map[string][]byte{}
	for _, name := range w.names(variants[0]) {
		value := w.defaultOf(variants[0], name)
		if value != nil && !slices.ContainsFunc(written, func(v variant) bool { return v.declares(name) }) {
			names, defaults[name] = append(names, name), value
		}
	}
	return names, defaults
}

// Decode implements schema.Decoder.
func (d *decoder) Decode(dst, payload []byte) ([]byte, error) {
	if len(payload) > schema.MaxDecodedBytes {
		return dst, errTooLarge
	}
	if !d.project && len(d.names) == 0 && d.unchanged.isSurelyValid(payload) {
		return append(dst, payload...), nil
	}

	out, err := d.decode(dst, payload)
	clear(d.found)
	switch {
	case err != nil:
		return dst, err
	case d.decimals == nil || d.unchanged.isSurelyValid(out[len(dst):]):
		return out, nil
	}
	if d.converted, err = d.decimals.convert(d.converted[:0], out[len(dst):]); err != nil {
		return dst, err
	}
	return append(out[:len(dst)], d.converted...), nil
}

// decode validates payload and appends it without white space. With d.project, it builds a new
// object of the wanted members. Otherwise it copies the object, reopens it, and adds the missing
// defaults.
func (d *decoder) decode(dst, payload []byte) (_ []byte, err error) {
	if err := lazyjson.Fields(payload, d.names, d.found); err != nil {
		return nil, err
	}
	payload = lazyjson.Trim(payload)
	switch {
	case payload[0] != '{':
		return appendCompact(dst, payload, false)
	case d.project:
		start := len(dst)
		dst = d.appendMembers(append(dst, '{'))
		return appendCompact(dst[:start], dst[start:], false)
	}
	if dst, err = appendCompact(dst, payload, false); err != nil {
		return nil, err
	}
	return d.appendMembers(dst[:len(dst)-1]), nil
}

// appendMembers completes an object that lacks its closing brace. It adds the default of each
// member that the payload lacks. With d.project, it adds the found members too, which otherwise are
// there already.
func (d *decoder) appendMembers(dst []byte) []byte {
	for i, value := range d.found {
		if value == nil {
			value = d.defaults[i]
		} else if !d.project {
			continue
		}
		if value == nil {
			continue
		}
		if dst[len(dst)-1] != '{' {
			dst = append(dst, ',')
		}
		dst = append(append(dst, d.labels[i]...), value...)
	}
	return append(dst, '}')
}

// appendCompact appends valid JSON without its white space, and checks its depth. text may lie in
// the same array directly after dst, and is then compacted in place. If boundNumbers is true, it also
// checks the size of numbers.
func appendCompact(dst, text []byte, boundNumbers bool) ([]byte, error) {
	depth, copied := 0, 0
	for at := 0; at < len(text); at++ {
		switch c := text[at]; c {
		case '"':
			at = closingQuote(text, at)
		case '{', '[':
			depth++
			if depth > schema.MaxDepth {
				return nil, errTooDeep
			}
		case '}', ']':
			depth--
		case ' ', '\t', '\n', '\r':
			dst, copied = append(dst, text[copied:at]...), at+1
		default:
			if boundNumbers && c-'0' <= 9 {
				size := len(text) - at - len(bytes.TrimLeft(text[at:], "0123456789.eE+-"))
				if !isWithinLimits(text[at : at+size]) {
					return nil, errNumber
				}
				at += size - 1
			}
		}
	}
	return append(dst, text[copied:]...), nil
}

// closingQuote returns the index of the end of the valid string that starts at text[at].
func closingQuote(text []byte, at int) int {
	for {
		at += 1 + bytes.IndexByte(text[at+1:], '"')
		before := at - 1
		for text[before] == '\\' {
			before--
		}
		// The quote is not escaped if an even number of backslashes precede it.
		if (at-before)%2 == 1 {
			return at
		}
	}
}

// isWithinLimits reports whether a valid number may be validated.
func isWithinLimits(number []byte) bool {
	e := slices.IndexFunc(number, func(c byte) bool { return c == 'e' || c == 'E' })
	return len(number) <= maxNumberBytes && (e < 0 || len(bytes.TrimLeft(number[e+1:], "+-0")) <= maxExponentDigits)
}
