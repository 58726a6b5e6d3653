package typed

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	"github.com/weirstream/weir/topology/row"
)

// The virtual machine of the library expr writes a list or an object with encoding/json, which
// sorts members by name, removes space and escapes <, > and &. The instructions of this file write
// the same bytes.

// list compiles a list that is the result of an expression, such as a key of several fields. The
// instruction leaves a list with a float to the general path. The list is not marked as Canonical if
// it has a decimal, whose trailing zeros that form would drop, or a string with an escape sequence.
func (c *compiler) list(elements []*Register) *Register {
	return c.Emit("list", func(out *Register) Instruction {
		return SimpleList(out, elements, func() bool {
			text := append(out.buf[:0], '[')
			out.Canonical = true
			for i, x := range elements {
				if i > 0 {
					text = append(text, ',')
				}
				switch kind, start := x.Value.Kind(), len(text); kind {
				case row.IsFloat:
					return false
				case row.IsString:
					text = appendString(text, x.Value.Text())
					out.Canonical = out.Canonical && len(text)-start == len(x.Value.Text())+len(`""`)
				default:
					text, _ = x.AppendJSON(text) // only a float can fail
					out.Canonical = out.Canonical && kind != row.IsDecimal
				}
			}
			out.buf = append(text, ']')
			return out.Set(row.FromJSON(out.buf))
		})
	}, elements...)
}

// SimpleList returns an instruction that writes a list of nulls, ints and short strings without escape
// sequences, which is canonical. It calls general for any other list.
func SimpleList(out *Register, elements []*Register, general Instruction) Instruction {
	const maxElements = 16
	if len(elements) == 0 || len(elements) > maxElements {
		return general
	}
	return func() bool {
		text := append(out.buf[:0], '[')
		for _, x := range elements {
			switch kind := x.Value.Kind(); {
			case kind == row.IsInt && x.JSON != nil:
				text = append(AppendShort(text, x.JSON), ',')
			case kind == row.IsInt:
				text = append(digits.Append(text, x.Value.Int()), ',')
			case kind == row.IsString && isSimple(x.Value.Text()):
				text = append(append(append(text, '"'), x.Value.Text()...), '"', ',')
			case kind == row.Null:
				text = append(text, "null,"...)
			default:
				out.Canonical = false
				return general()
			}
		}
		text[len(text)-1], out.buf, out.Canonical = ']', text, true
		return out.Set(row.FromJSON(text))
	}
}

// escaped has a 1 for each byte that encoding/json might escape or replace.
var escaped = func() (table [256]byte) {
	for c := range table {
		table[c] = byte(oneIf(c < ' ' || c > '~' || bytes.IndexByte([]byte(`"\<>&`), byte(c)) >= 0))
	}
	return table
}()

// isSimple reports whether text is short, and no encoder escapes any of its bytes.
func isSimple(text []byte) bool {
	const maxBytes = 48
	if len(text) > maxBytes {
		return false
	}
	var found byte
	for _, c := range text {
		found |= escaped[c]
	}
	return found == 0
}

// ShortText is the most bytes that AppendShort copies with one fixed-size move, which is faster
// than append's call of memmove.
const ShortText = 16

// AppendShort appends text to dst. If text is short and both slices have the capacity, it copies
// exactly ShortText bytes. It may thus read the spare capacity of text, and overwrite that of dst.
func AppendShort(dst, text []byte) []byte {
	n := len(dst)
	if len(text) > ShortText || cap(text) < ShortText || cap(dst)-n < ShortText {
		return append(dst, text...)
	}
	*(*[ShortText]byte)(dst[n : n+ShortText]) = [ShortText]byte(text[:ShortText])
	return dst[:n+len(text)]
}

// AppendJSON appends the register's value as JSON. It may overwrite the spare capacity of dst.
func (r *Register) AppendJSON(dst []byte) ([]byte, error) {
	switch {
	case r.JSON != nil:
		return AppendShort(dst, r.JSON), nil
	case r.Plain:
		return append(append(append(dst, '"'), r.Value.Text()...), '"'), nil
	case r.Value.Kind() == row.IsInt:
		return digits.Append(dst, r.Value.Int()), nil
	}
	return r.Value.AppendJSON(dst)
}

// appendString appends text as a JSON string, as encoding/json does. For plain ASCII, it only has
// to write <, > and & as \u escapes.
func appendString(dst, text []byte) []byte {
	if !lazyjson.IsPlain(text) {
		quoted, _ := stablejson.Marshal(string(text)) // a string cannot fail
		return append(dst, quoted...)
	}
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	start := 0
	if mayHaveMarkup(text) {
		for i, c := range text {
			if c == '<' || c == '>' || c == '&' {
				dst, start = append(append(dst, text[start:i]...), '\\', 'u', '0', '0', hex[c>>4], hex[c&15]), i+1
			}
		}
	}
	return append(append(dst, text[start:]...), '"')
}

// mayHaveMarkup reports false only for a text without <, > and &. It reports true for any short
// text, because the caller's loop over its bytes is cheaper than the three searches.
func mayHaveMarkup(text []byte) bool {
	return len(text) <= 16 || HasMarkup(text)
}

// marshalled compiles a result of the machine that is a part of the record, such as order.items.
// The instruction rewrites a list or an object as the machine would, and copies any other value.
func (c *compiler) marshalled(x *Register) *Register {
	if x != nil && x.Type == row.String {
		return x
	}
	return c.Emit("marshal", func(out *Register) Instruction {
		m := new(marshaller)
		return func() bool {
			if x.Value.Kind() != row.IsJSON {
				return out.take(x)
			}
			var err error
			out.JSON = nil
			out.buf, err = m.value(out.buf[:0], x.Value.Text())
			return err == nil && out.Set(row.FromJSON(out.buf))
		}
	}, x)
}

// marshaller rewrites JSON values as the machine writes them. It has the scratch memory for one
// level of objects, and inner has that for the objects inside them.
type marshaller struct {
	members []member
	// order has the indexes of members by name. It usually fits the next object too.
	order []int
	inner *marshaller
}

type member struct{ name, value []byte }

// value appends the valid JSON raw without space, with sorted members and with strings as
// appendString writes them. Numbers keep their text, except that -0 becomes 0.
func (m *marshaller) value(dst, raw []byte) ([]byte, error) {
	switch raw[0] {
	case '{':
		return m.object(dst, raw)
	case '[':
		dst = append(dst, '[')
		start := len(dst)
		err := lazyjson.Elements(raw, func(element []byte) (err error) {
			if len(dst) > start {
				dst = append(dst, ',')
			}
			dst, err = m.value(dst, element)
			return err
		})
		return append(dst, ']'), err
	case '"':
		v, err := row.FromJSON(raw)
		return appendString(dst, v.Text()), err
	}
	if string(raw) == "-0" {
		raw = raw[1:]
	}
	return append(dst, raw...), nil
}

// object appends an object with its members sorted by name. It sorts only if the order of the
// previous object does not fit. It returns errUnusual for an object with a duplicate name, or with
// more than maxMembers.
func (m *marshaller) object(dst, raw []byte) ([]byte, error) {
	const maxMembers = 1024
	m.members = m.members[:0]
	err := lazyjson.Members(raw, func(name, value []byte) error {
		m.members = append(m.members, member{name, value})
		if len(m.members) > maxMembers {
			return errUnusual
		}
		return nil
	})
	if err != nil || !m.sorted() && !m.sort() {
		return dst, errUnusual
	}
	if m.inner == nil {
		m.inner = new(marshaller)
	}
	dst = append(dst, '{')
	for n, i := range m.order {
		if n > 0 {
			dst = append(dst, ',')
		}
		if dst, err = m.inner.value(append(appendString(dst, m.members[i].name), ':'), m.members[i].value); err != nil {
			return dst, err
		}
	}
	return append(dst, '}'), nil
}

func (m *marshaller) compare(i, j int) int {
	return bytes.Compare(m.members[i].name, m.members[j].name)
}

// sorted reports whether the names of the members ascend strictly in m.order.
func (m *marshaller) sorted() bool {
	ok := len(m.order) == len(m.members)
	for n := 1; ok && n < len(m.order); n++ {
		ok = m.compare(m.order[n-1], m.order[n]) < 0
	}
	return ok
}

// sort sets m.order. It reports false if two members have the same name.
func (m *marshaller) sort() bool {
	m.order = m.order[:0]
	for i := range m.members {
		m.order = append(m.order, i)
	}
	slices.SortFunc(m.order, m.compare)
	return m.sorted()
}
