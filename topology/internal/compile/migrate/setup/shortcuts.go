package setup

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/star"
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
// of the operators that start empty, unless they conflict with the stored state or with a shortcut
// that is already taken (Allow).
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
		// If s shares the results of an equal operator (SameAs), both must be empty. A join whose
		// rows the restore matches again counts as empty too (PairsAnew).
		empty := !hasState[stepname.Owner(s.Operator)] && !hasState[s.SameAs] || PairsAnew(list, s)
		if s.Star != nil {
			empty = startsEmpty(list, s.Star)
		}
		starts := mayStart && !s.Off && empty && HoldingLookup(list, s) == nil && !hindersBypass(list, s) && taken.Allow(s)
		// Force is true if a shortcut of a join upstream drops fields. The rows here then lack those
		// fields in any case, and s must be taken so that the checkpoints record that.
		if starts || slices.Contains(stored, s.ID()) || taken.Force(s) {
			taken = append(taken, s)
		}
	}
	p.TakeShortcuts(taken)
}

// KeepStars makes p take the stored stars that go on, if there are any. Unlike other shortcuts, a star
// changes the records between the steps, so its in-flight records fit only such a plan. The restore
// therefore calls KeepStars before it looks for the destinations of those records. chooseShortcuts
// runs later, and replaces this choice with the complete one.
func KeepStars(p *physical.Plan, list decision.List) {
	var kept dag.Shortcuts
	for i := range list {
		if t := &list[i]; action.Has[action.KeepStar](t.Actions) {
			// A star has several steps. It is added once, for the one that the shortcut names.
			s := p.KeyRules().Graph.Shortcuts.Continuing(t.To, t.Checkpoint.Plan.StarOf(t.From))
			if s != nil && s.Operator == t.To {
				kept = append(kept, s)
			}
		}
	}
	if kept != nil {
		p.TakeShortcuts(kept)
	}
}

// startsEmpty reports whether the joins of l can start as a star. None of their steps may continue
// with state. Nor may one get in-flight records from a time when the joins ran separately, because
// a star exchanges other records. That can happen after --drop-state, which drops only the state.
func startsEmpty(list decision.List, l *star.Layout) bool {
	return !slices.ContainsFunc(list, func(t decision.Transition) bool {
		// A step outside of the star does not matter, and a new step has nothing stored.
		if l.Index(t.To) < 0 || t.From == "" {
			return false
		}
		stored := t.Checkpoint.Plan
		// A step may get such records if the checkpoint has any in-flight records, and the stored step
		// was not part of a star. A step that a backfill computes again gets none, because the scan
		// replaces them. For every other step, ComputedAs returns NotRecomputable.
		getsRecords := stored.InFlight && t.ComputedAs() == action.NotRecomputable && stored.StarOf(t.From) == nil
		return t.Continues() || getsRecords
	})
}

// hindersBypass reports whether s is a bypass that the stored state rules out. In a bypass, a top
// stores nothing, because the primary key of its source is unique. s.RowsOf names the table of that
// source.
//
// A top that has run without the bypass may have entries and in-flight records. A source that still
// stores its rows under Kafka keys may have two rows with one primary key.
func hindersBypass(list decision.List, s *dag.Shortcut) bool {
	return s.RowsOf != "" && slices.ContainsFunc(list, func(t decision.Transition) bool {
		if t.To == s.Operator && t.From != "" {
			return !t.Checkpoint.Plan.Operator(t.From).Bypassed
		}
		return t.To == s.RowsOf && action.Has[action.KeepKafkaKeys](t.Actions)
	})
}

// PairsAnew reports whether a join can start with the shortcut s although it has state. That
// requires that s only changes how the join finds its matches (s.Pairing), and that the restore makes
// the join match its rows again anyway. The restore does so if a backfill replaces the join's table
// (KeepStream), if an edit such as one of WHERE needs new matches (RevisePairs), or if the records
// of a lookup get new keys (Reenter).
func PairsAnew(list decision.List, s *dag.Shortcut) bool {
	t := list.Continued(s.Operator)
	if s.Pairing == nil || t == nil {
		return false
	}
	return action.Has[*action.KeepStream](t.Actions) || action.Has[action.RevisePairs](t.Actions) ||
		action.Has[*action.Reenter](t.Actions)
}

// HoldingLookup returns the transition of the lookup of s if a backfill replaces its table while
// its waiting records stay under their stored keys. Otherwise it returns nil. A shortcut with
// Pairing can change those keys, so such a lookup must not start with one.
func HoldingLookup(list decision.List, s *dag.Shortcut) *decision.Transition {
	i := slices.IndexFunc(list, func(t decision.Transition) bool {
		return t.To == s.Operator && action.Has[action.KeepHeldRecords](t.Actions)
	})
	if i < 0 || s.Pairing == nil {
		return nil
	}
	return &list[i]
}
