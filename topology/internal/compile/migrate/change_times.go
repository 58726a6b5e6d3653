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
	changed := func(field string) bool {
		source := stepname.Owner(field)
		return before.Times[field] != now.Times[field] && before.Source(source) != nil && now.Source(source) != nil
	}
	for _, t := range continuing(list) {
		fields := slices.Concat(before.Operator(t.From).Times, now.Operator(t.To).Times)
		if at := slices.IndexFunc(fields, changed); at >= 0 {
			field := fields[at]
			t.giveUp("%s was read as %s and is now read as %s, so its stored times may have another form than new ones; "+
				"to keep the state, leave the declaration as it was and use toMillis()",
				field, cmp.Or(before.Times[field], "text"), cmp.Or(now.Times[field], "text"))
		}
	}
}
