package sqleval

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// sortedJSON returns a valid document without spaces, and with the members of each object sorted by
// the bytes of their names. Of several members with one name, the last one stays. A number keeps its
// text. A string has the escape sequences that encoding/json writes if it leaves HTML alone.
func sortedJSON(text []byte) (row.Value, error) {
	sorted, err := appendSorted(make([]byte, 0, len(text)), bytes.TrimSpace(text))
	if err != nil {
		return null, err
	}
	return limited(sorted)
}

func appendSorted(dst, value []byte) (_ []byte, err error) {
	switch value[0] {
	case '{':
		return appendSortedObject(dst, value)
	case '[':
		dst = append(dst, '[')
		err = lazyjson.Elements(value, func(element []byte) (err error) {
			dst, err = appendSorted(dst, element)
			dst = append(dst, ',')
			return err
		})
		return closed(dst, ']'), err
	case '"':
		text, err := row.FromJSON(value)
		return appendSortedString(dst, text.Text()), err
	}
	return append(dst, value...), nil
}

func appendSortedObject(dst, object []byte) ([]byte, error) {
	members := make([]entry, 0, 8)
	err := lazyjson.Members(object, func(name, value []byte) error {
		if !utf8.Valid(name) { // such names sort as they are written, and may turn out equal
			name = []byte(string(bytes.Runes(name)))
		}
		members = append(members, entry{name, value})
		return nil
	})
	slices.SortStableFunc(members, func(a, b entry) int { return bytes.Compare(a.key, b.key) })

	dst = append(dst, '{')
	for i := 0; i < len(members) && err == nil; i++ {
		if i+1 == len(members) || !bytes.Equal(members[i].key, members[i+1].key) {
			dst, err = appendSorted(append(appendSortedString(dst, members[i].key), ':'), members[i].text)
			dst = append(dst, ',')
		}
	}
	return closed(dst, '}'), err
}

// otherEscape returns the escape sequence for r if lazyjson.AppendQuoted spells r otherwise, or "".
func otherEscape(r rune) string {
	switch r {
	case '\b':
		return `\b`
	case '\f':
		return `\f`
	case '\u2028':
		return `\u2028`
	case '\u2029':
		return `\u2029`
	}
	return ""
}

// appendSortedString appends text as a JSON string in the spelling of sortedJSON.
func appendSortedString(dst, text []byte) []byte {
	if lazyjson.IsPlain(text) {
		return append(append(append(dst, '"'), text...), '"')
	}

	dst = append(dst, '"')
	for {
		at := bytes.IndexFunc(text, func(r rune) bool { return otherEscape(r) != "" })
		if at < 0 {
			return append(appendUnquoted(dst, text), '"')
		}
		r, size := utf8.DecodeRune(text[at:])
		dst, text = append(appendUnquoted(dst, text[:at]), otherEscape(r)...), text[at+size:]
	}
}

// appendUnquoted is lazyjson.AppendQuoted without the quotes.
func appendUnquoted(dst, text []byte) []byte {
	quoted := lazyjson.AppendQuoted(dst, text)
	return slices.Delete(quoted[:len(quoted)-1], len(dst), len(dst)+1)
}
