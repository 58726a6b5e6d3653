package migrate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// otherTimeForm objects to state that would compare the stored texts of a time with texts of
// another form. A backfill cannot repair that, because the stored rows have the old texts too.
func otherTimeForm(p operatorPair, _ *Transition) string {
	if field := changedTimeForm(p.before, p.now, p.was, p.is); field != "" {
		return fmt.Sprintf(
			"%s was read as %s and is now read as %s, so its stored times may have another form than new ones; "+
				"to keep the state, leave the declaration as it was and use toMillis()",
			field, cmp.Or(p.before.Times[field], "text"), cmp.Or(p.now.Times[field], "text"))
	}
	return ""
}

// changedTimeForm returns a time of a step that its source now reads in another form, or "".
func changedTimeForm(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) string {
	for _, field := range slices.Concat(was.Times, is.Times) {
		source := stepname.Owner(field)
		if before.Times[field] != now.Times[field] && before.Source(source) != nil && now.Source(source) != nil {
			return field
		}
	}
	return ""
}
