package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// A top that keeps the table of its reader goes on doing so while a restore leaves both as they are.
// Any other restore first unpacks the entries that the two steps would have stored without that
// shortcut. No other rule and no migration therefore needs to know it.

// keptTables tells a transition about such tables in the checkpoint.
type keptTables struct {
	// stored is nil if the checkpoint has none.
	stored *blueprint.Blueprint
	// stays is true for both steps of a shortcut that continues.
	stays bool
}

// continueKeptTables decides which tops go on keeping their tables.
func continueKeptTables(before, now *blueprint.Blueprint, list []Transition) {
	if !slices.ContainsFunc(before.Operators, func(o blueprint.OperatorBlueprint) bool { return o.KeptBy != "" }) {
		return
	}

	for _, s := range offered(now) {
		keeper, table := continuedStep(list, s.Operator), continuedStep(list, s.Keeps+stepname.Rows)
		if s.Off || keeper == nil || table == nil || !keeper.untouched() || !table.untouched() {
			continue
		}

		if was := before.Operator(table.From); was.KeptBy == keeper.From && was.RowKeys == s.RowKeys {
			keeper.kept.stays, table.kept.stays = true, true
			keeper.shortcuts = append(keeper.shortcuts, s.ID())
		}
	}

	for i := range list {
		t := &list[i]
		t.kept.stored = before
		if keeper := t.kept.holder(t.From); t.continues && t.unpacks() && keeper != t.From {
			t.note("it gets its own copy of the rows in " + keeper)
		}
	}
}

// untouched reports whether the step has no part in a migration or in a backfill.
func (t *Transition) untouched() bool { return !t.Rewrites() && t.backfill == nil && t.former == nil }

// unpacks reports whether the stored step is one of a shortcut that ends.
func (t *Transition) unpacks() bool { return !t.kept.stays && t.kept.table(t.From) != nil }

// mayStartKeeping reports false if s keeps a table, and one of its steps is not new. Such a step
// may have in-flight records without their old rows.
func mayStartKeeping(list []Transition, s *dag.Shortcut) bool {
	return s.Keeps == "" || !slices.ContainsFunc(list, func(t Transition) bool {
		owner := stepname.Owner(t.To)
		return (owner == s.Operator || owner == s.Keeps) && (t.From != "" || !t.untouched())
	})
}

func (k keptTables) table(step string) *blueprint.OperatorBlueprint {
	if k.stored == nil {
		return nil
	}
	return blueprint.KeptTable(k.stored, step)
}

// holder returns the stored step that has the rows of the given one.
func (k keptTables) holder(step string) string {
	if table := k.table(step); table != nil {
		return table.KeptBy
	}
	return step
}

// unpacking returns walk with the unpacked entries of each step. groups is the stored number of
// key groups.
func (k keptTables) unpacking(walk Walk, groups int) Walk {
	return func(step string, visit func(verb.Entry) error) error {
		if k.stays || k.table(step) == nil {
			return walk(step, visit)
		}

		unpacker, keeper, err := blueprint.Unpacker(k.stored, step, groups)
		if err != nil {
			return err
		}
		return unpacker.Walk(func(stored func(verb.Entry) error) error { return walk(keeper, stored) }, visit)
	}
}
