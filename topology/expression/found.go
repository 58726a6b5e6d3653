package expression

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// A step may need JSON members of a record that none of its expressions names. These methods let the
// frame locate those in its own scan, which saves a second pass over the record.

// AlsoFind makes the frame's scan find further top-level JSON members, and returns the index of each
// in the result of Found. It must be called before the first record.
func (f *Frame) AlsoFind(names []string) (indexes []int) {
	members := slices.Concat(f.scope.members, f.further)
	for _, name := range names {
		if !slices.Contains(members, name) {
			members = append(members, name)
		}
		indexes = append(indexes, slices.Index(members, name))
	}
	f.further = members[len(f.scope.members):]
	f.spans, f.finder = make([]lazyjson.Span, len(members)), lazyjson.NewFinder(members)
	if f.fast.scans != nil {
		f.fast.reader = f.fast.scans.NewReader(members)
	}
	return indexes
}

// Found returns the text of the members of the loaded record, with nil for an absent one. It scans the
// value unless a program has done so. The result is valid until the next Load.
func (f *Frame) Found() ([][]byte, error) {
	err := f.scan()
	f.found = f.found[:0]
	for i := range f.spans {
		f.found = append(f.found, f.member(i))
	}
	return f.found, err
}
