package lazyjson

import "slices"

// Listing has all members of a valid object, in their order. With it, any number of readers can find
// their members without scanning the object again.
type Listing struct {
	Names  [][]byte
	Values []Span
	Layout Layout
}

// Layout identifies the names of a Listing: two listings with equal layouts have the same names in
// the same order. A reader can thus keep what it has derived from the names until the layout changes.
type Layout struct {
	lister  *Lister
	learned uint64
	members int
}

// LocateListed is Locate for an object whose members may be listed already. It scans data only if
// listed is nil.
func (f *Finder) LocateListed(data []byte, listed *Listing, out []Span) error {
	if listed == nil {
		return f.Locate(data, out)
	}
	for i, n := range f.positionsIn(listed) {
		if n < 0 {
			out[i] = Span{}
		} else {
			out[i] = listed.Values[n]
		}
	}
	return nil
}

// FieldsListed is Fields for an object whose members may be listed already. It scans data only if
// listed is nil.
func (f *Finder) FieldsListed(data []byte, listed *Listing, out [][]byte) error {
	err := f.LocateListed(data, listed, f.spans)
	clear(out[len(f.spans):])
	for i, s := range f.spans {
		out[i] = s.In(data)
	}
	return err
}

// positionsIn returns the position of the last member with each name of f, or -1.
func (f *Finder) positionsIn(listed *Listing) []int {
	if f.layout != listed.Layout {
		f.layout, f.positions = listed.Layout, f.positions[:0]
		for range f.names {
			f.positions = append(f.positions, -1)
		}
		for n, name := range listed.Names {
			if i := slices.IndexFunc(f.names, func(wanted string) bool { return wanted == string(name) }); i >= 0 {
				f.positions[i] = n
			}
		}
	}
	return f.positions
}
