package decode

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema/dbcolumn"
	"github.com/weirstream/weir/internal/formats/schema/reading"
)

// The members of a ROW choose the JSON form of an Avro union; see
// internal/formats/schema/avro/columns.go. A table stores that form, so an edit of the members must be
// noticed. Source.Conversions has an entry for each, under the path of the union and the member's name.

// Checkpoints store these texts.
const (
	asMark   dbcolumn.Conversion = "the mark of a branch"
	asBranch dbcolumn.Conversion = "the value of a branch"

	beforeMember = ": "
)

// branchForms returns the entries of Conversions for the members that are named after branches.
func (s *Source) branchForms() map[string]dbcolumn.Conversion {
	all := map[string]dbcolumn.Conversion{}
	for _, m := range s.value.reader.BranchMembers() {
		all[m.Union+beforeMember+m.Name] = asBranch
		if m.IsMark {
			all[m.Union+beforeMember+m.Name] = asMark
		}
	}
	return all
}

// ShowsBranches reports whether a column of s tells the branch of an Avro union. s may be nil.
func (s *Source) ShowsBranches() bool { return s != nil && len(s.branchForms()) > 0 }

// BranchDifferences compares two results of Conversions. It returns the unions that stored rows have in
// another form than new ones get. A mark that is gone does no harm, because nothing reads it.
func BranchDifferences(was, is map[string]dbcolumn.Conversion) (all []reading.Difference) {
	add := func(entry, reason string) {
		union, member, _ := strings.Cut(entry, beforeMember)
		all = append(all, reading.Difference{Path: strings.Split(union, "."), Reason: reason + member, IsOfColumn: true})
	}
	for _, entry := range slices.Sorted(maps.Keys(is)) {
		if form := is[entry]; (form == asMark || form == asBranch) && was[entry] != form {
			add(entry, "was stored without "+string(form)+" in the member ")
		}
	}
	for _, entry := range slices.Sorted(maps.Keys(was)) {
		if was[entry] == asBranch && is[entry] == "" {
			add(entry, "was stored with "+string(asBranch)+" in the member ")
		}
	}
	return all
}
