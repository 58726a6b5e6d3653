package typed

import (
	"bytes"

	"github.com/weirstream/weir/topology/row"
)

// Normalizer writes a JSON value as it appears inside a list or an object that the virtual machine
// of the library expr returns. The zero value is ready for use by one goroutine.
type Normalizer struct{ marshaller marshaller }

// Append appends the valid JSON text raw with sorted members, without space, and with <, > and &
// escaped. It first tries the marshaller, which rewrites the text directly. If that fails, as for
// an object with a duplicate name, Append decodes the text into Go values and encodes those.
func (n *Normalizer) Append(dst, raw []byte) ([]byte, error) {
	if text, err := n.marshaller.value(dst, raw); err == nil {
		return text, nil
	}

	v, err := row.FromJSON(raw)
	if err == nil {
		v, err = row.FromGo(v.Exact())
	}
	if err != nil {
		return nil, err
	}
	return v.AppendJSON(dst)
}

// HasMarkup reports whether text has <, > or &. JSON needs no escape for them, but the machine's
// results have one, so Normalizer would change such a text.
func HasMarkup(text []byte) bool {
	return bytes.IndexByte(text, '&') >= 0 || bytes.IndexByte(text, '<') >= 0 || bytes.IndexByte(text, '>') >= 0
}
