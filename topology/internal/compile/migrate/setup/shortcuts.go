package setup

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// The graph offers shortcuts, and this file chooses those that the job takes:
//
//	the operator has stored the shortcut  it goes on, because the state depends on it
//	the operator starts empty             it takes the shortcut, unless that is off
//	the operator has other state          it runs without, because the shortcut may not fit that
//
// ../../doc.go defines "in-flight record" and "transition".

// continuesShortcut reports whether an operator continues with a stored shortcut.
func continuesShortcut(list decision.List) bool {
	return slices.ContainsFunc(list, func(t decision.Transition) bool {
		return action.Has[action.KeepShortcut](t.Actions)
	})
}

// chooseShortcuts makes p take the stored shortcuts that go on. With mayStart, it also takes those
// of the operators that start empty.
func chooseShortcuts(p *physical.Plan, list decision.List, mayStart bool) {
	var stored []string
	hasState := map[string]bool{}
	for i := range list {
		for _, kept := range action.All[action.KeepShortcut](list[i].Actions) {
			stored = append(stored, kept.ID)
		}
	}
	for _, t := range list.Continuing() {
		hasState[stepname.Owner(t.To)] = true
	}

	var taken dag.Shortcuts
	for _, s := range p.KeyRules().Graph.Shortcuts {
		empty := !hasState[stepname.Owner(s.Operator)] && !hasState[s.SameAs] || PairsAnew(list, s)
		starts := mayStart && !s.Off && empty && HoldingLookup(list, s) == nil && !hindersBypass(list, s) && taken.Allow(s)
		if starts || slices.Contains(stored, s.ID()) || taken.Force(s) {
			taken = append(taken, s)
		}
	}
	p.TakeShortcuts(taken)
}

// hindersBypass reports whether s has RowsOf, and the stored state rules it out. Rows under Kafka
// keys may share a primary key. An operator that has run may have entries and in-flight records.
func hindersBypass(list decision.List, s *dag.Shortcut) bool {
	return s.RowsOf != "" && slices.ContainsFunc(list, func(t decision.Transition) bool {
		if t.To == s.Operator && t.From != "" {
			return !t.Checkpoint.Plan.Operator(t.From).Bypassed
		}
		return t.To == s.RowsOf && action.Has[action.KeepKafkaKeys](t.Actions)
	})
}

// PairsAnew reports whether s concerns only the pairs of a join, and those are formed again.
func PairsAnew(list decision.List, s *dag.Shortcut) bool {
	t := list.Continued(s.Operator)
	if s.Pairing == nil || t == nil {
		return false
	}
	return action.Has[*action.KeepStream](t.Actions) || action.Has[action.RevisePairs](t.Actions) ||
		action.Has[*action.Reenter](t.Actions)
}

// HoldingLookup returns the transition of a computed lookup whose held records depend on whether it
// takes s, or nil.
func HoldingLookup(list decision.List, s *dag.Shortcut) *decision.Transition {
	i := slices.IndexFunc(list, func(t decision.Transition) bool {
		return t.To == s.Operator && action.Has[action.KeepHeldRecords](t.Actions)
	})
	if i < 0 || s.Pairing == nil {
		return nil
	}
	return &list[i]
}
