package lazyjson

import (
	"bytes"
	"math"
)

// Some readers need all members of each JSON object, and not only those with known names. A Lister
// finds them with a Finder that looks for no name. That Finder remembers the text that led up to
// each value in the previous object, its leads, and the Lister keeps the member's name for each.

// Lister locates all members of the objects in a stream, as a Finder locates some. It belongs to one
// goroutine.
type Lister struct {
	finder *Finder
	// names has the member's name for each lead of finder. spans has the values of the last object,
	// followed by zero Spans.
	names [][]byte
	spans [maxLeads]Span
	// object is the text that spans describes, or nil.
	object []byte
	// listing describes object. learned counts the changes of names.
	listing Listing
	learned uint64
}

// NewLister returns a Lister that knows no object yet.
func NewLister() *Lister {
	l := &Lister{finder: NewFinder(nil)}
	l.finder.lister = l
	return l
}

// List returns the names and the values of a valid object, in their order. Both are valid until the
// next call. It reports false for any other text. It also does so for an object with more than
// maxLeads members, a lead above maxLeadSize or an escape sequence in a name. The caller can read
// such an object with the function Members instead.
func (l *Lister) List(data []byte) (names [][]byte, values []Span, ok bool) {
	if !l.scan(data) || len(l.object) < len(data) {
		return nil, nil, false
	}
	return l.listing.Names, l.listing.Values, true
}

// Members has the results and the errors of the function Members. f must not use l, and a name is
// valid only until the next call.
func (l *Lister) Members(data []byte, f func(name, value []byte) error) error {
	names, values, ok := l.List(data)
	if !ok {
		return Members(data, f)
	}
	for i, name := range names {
		if err := f(name, values[i].In(data)); err != nil {
			return err
		}
	}
	return nil
}

// Within attaches l to one of the names that f looks for. When f scans a document, l then lists the
// object under that name in the same pass.
func (l *Lister) Within(f *Finder, index int) {
	if f.listers == nil {
		f.listers = make([]*Lister, len(f.names))
	}
	f.listers[index] = l
	l.finder.depth = f.depth + 1
}

// Listed returns what the last scan has found, which is valid until the next scan. It returns nil
// unless data is the same memory that l has just scanned, in List or during the scan of a Finder
// that l is attached to (Within). An equal copy does not count.
func (l *Lister) Listed(data []byte) *Listing {
	if len(data) == 0 || len(data) != len(l.object) || &data[0] != &l.object[0] {
		return nil
	}
	return &l.listing
}

// scan lists the object with which data begins, and reports whether it could.
func (l *Lister) scan(data []byte) bool {
	l.object = nil
	if len(data) == 0 || uint64(len(data)) > math.MaxUint32 || data[0] != '{' {
		return false
	}
	clear(l.spans[:len(l.names)])
	end := l.finder.object(data, 0, l.spans[:])
	if end <= 0 {
		return false
	}

	n := len(l.names)
	for n > 0 && l.spans[n-1].End == 0 {
		n--
	}
	if layout := (Layout{l, l.learned, n}); layout != l.listing.Layout {
		l.listing = Listing{Names: l.names[:n], Values: l.spans[:n], Layout: layout}
	}
	l.object = data[:end]
	return true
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
	l.learned++
	return true
}
