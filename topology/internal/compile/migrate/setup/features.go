package setup

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A state feature is a way of storing state that the pipeline file does not determine. Whether a
// join takes a shortcut, for example, depends on whether it has started empty. All instances must
// agree on that. So the coordinator calls Choose, sends the result of Uses to the workers, and each
// worker calls Set.
//
// ../../doc.go defines "shortcut".

// Feature has the operations for one state feature.
type Feature struct {
	// Continues reports whether the restored state has the feature.
	Continues func(decision.List) bool
	// Choose gives the feature to the operators whose restored state has it. If mayStart is true,
	// operators that start empty may get it too. KafkaKeys ignores mayStart, because an empty table
	// can use its primary key.
	Choose func(p *physical.Plan, transitions decision.List, mayStart bool)
	// Uses returns the names of the places in a plan to which Choose has given the feature.
	Uses func(*physical.Plan) []string
	// Set gives the feature to the places in p that Uses has returned for the coordinator's plan.
	Set func(p *physical.Plan, uses []string)
}

// KafkaKeys returns the feature by which a source's table stays stored under its Kafka keys,
// although the source has gained a primary_key. Uses names the steps of those tables.
func KafkaKeys() Feature {
	return Feature{
		Continues: func(list decision.List) bool { return withKafkaKeys(list) != nil },
		Choose:    func(p *physical.Plan, list decision.List, _ bool) { p.Forms().KafkaKeys = withKafkaKeys(list) },
		Uses:      func(p *physical.Plan) []string { return slices.Clone(p.Forms().KafkaKeys) },
		Set:       func(p *physical.Plan, steps []string) { p.Forms().KafkaKeys = slices.Clone(steps) },
	}
}

// withKafkaKeys names the continuing tables that stay stored under their Kafka keys.
func withKafkaKeys(transitions decision.List) (steps []string) {
	for _, t := range transitions.Continuing() {
		if action.Has[action.KeepKafkaKeys](t.Actions) {
			steps = append(steps, t.To)
		}
	}
	return steps
}

// Shortcuts returns the feature whose uses are the IDs of shortcuts.
func Shortcuts() Feature {
	return Feature{Continues: continuesShortcut, Choose: chooseShortcuts, Uses: shortcutIDs, Set: setShortcuts}
}

// shortcutIDs returns the IDs of the shortcuts that p takes.
func shortcutIDs(p *physical.Plan) (ids []string) {
	for _, s := range p.Shortcuts() {
		ids = append(ids, s.ID())
	}
	return ids
}

// setShortcuts makes p take exactly those shortcuts of its graph that ids lists.
func setShortcuts(p *physical.Plan, ids []string) {
	offered := slices.Clone(p.KeyRules().Graph.Shortcuts)
	unused := func(s *dag.Shortcut) bool { return !slices.Contains(ids, s.ID()) }
	p.TakeShortcuts(slices.DeleteFunc(offered, unused))
}
