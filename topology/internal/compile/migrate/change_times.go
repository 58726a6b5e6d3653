package migrate

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// refuseOtherTimeForms gives up state that would compare the stored texts of a time with texts of
// another form. A backfill cannot repair that, because the stored rows have the old texts too.
func refuseOtherTimeForms(before, now *blueprint.Blueprint, list []Transition) {
	for _, t := range continuing(list) {
		if field := changedTimeForm(before, now, before.Operator(t.From), now.Operator(t.To)); field != "" {
			t.giveUp("%s was read as %s and is now read as %s, so its stored times may have another form than new ones; "+
				"to keep the state, leave the declaration as it was and use toMillis()",
				field, cmp.Or(before.Times[field], "text"), cmp.Or(now.Times[field], "text"))
		}
	}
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
