package lazyjson

import (
	"bytes"
	"math"
)

// Lister locates all members of the objects in a stream, as a Finder locates some. It belongs to one
// goroutine.
type Lister struct {
	finder *Finder
	// names has the name in each lead of finder. spans always ends with a zero Span.
	names [][]byte
	spans [maxLeads + 1]Span
}

// NewLister returns a Lister that knows no object yet.
func NewLister() *Lister {
	l := &Lister{finder: NewFinder(nil)}
	l.finder.lister = l
	return l
}

// List returns the names and the values of a valid object, in their order. Both are valid until the next
// call. It reports false for any other text, and for an object that needs the function Members.
func (l *Lister) List(data []byte) (names [][]byte, values []Span, ok bool) {
	if len(data) == 0 || uint64(len(data)) > math.MaxUint32 || data[0] != '{' {
		return nil, nil, false
	}

	clear(l.spans[:len(l.names)])
	if l.finder.object(data, 0, l.spans[:]) != len(data) {
		return nil, nil, false
	}
	n := 0
	for l.spans[n].End > 0 {
		n++
	}
	return l.names[:n], l.spans[:n], true
}

// setName remembers the name of member n, and reports whether it could.
func (l *Lister) setName(n int, quoted []byte) bool {
	if n >= maxLeads || bytes.IndexByte(quoted, '\\') >= 0 {
		return false
	}
	if n == len(l.names) {
		l.names = append(l.names, nil)
	}
	l.names[n] = append(l.names[n][:0], quoted[1:len(quoted)-1]...)
	return true
}
