package stored

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// After an edit, stored values may need a conversion, and that can stop the job from starting. For
// example, a value may not fit the new type of its column, or old rows may lack a column that the
// pipeline now reads. A start with --drop-state must succeed, so it drops such state instead of
// converting it. With that flag, a renamed field or step also starts empty, and does not inherit
// the state of its old name.

// declineConversions marks in the stored blueprint what --drop-state gives up, so that the next
// comparison takes it into account. before.Dropping gets the names that the flag has, and the steps
// that lose state and so require the flag. before.Unconverted gets the steps that are dropped
// instead of converted, because their conversion could stop the start. It reports whether it has
// added a name to either list.
func declineConversions(r settings.Restore, before *topology.Blueprint, list []topology.Transition) (added bool) {
	// The user will have to pass the flag for each step that loses state. Treat those steps as named
	// already, so that a preview without flags shows all that the flag will drop.
	dropping := slices.Clone(r.DropState)
	for _, t := range list {
		if len(t.Losses()) > 0 {
			dropping = append(dropping, t.Name())
		}
	}

	for _, name := range dropping {
		if !slices.Contains(before.Dropping, name) {
			before.Dropping, added = append(before.Dropping, name), true
		}
	}

	for _, t := range list {
		// A conversion can stop the start in two ways: a stored value may fail its check, or the
		// pipeline reads a field that the stored rows lack, and --accept-nulls does not allow that.
		// In the second case, the step is dropped only if the user has really passed --drop-state
		// for it. covers matches a step by its own name or by that of its operator.
		mayFail := t.ChecksValues() && covers(dropping, t.To)
		refused := len(t.Nulls()) > 0 && covers(r.DropState, t.To) && !covers(r.AcceptNulls, t.To)
		if (mayFail || refused) && !slices.Contains(before.Unconverted, t.From) {
			before.Unconverted, added = append(before.Unconverted, t.From), true
		}
	}
	return added
}

// explainDrops adds advice to the first loss of each step, if there is a way to keep more of its
// state.
func explainDrops(s *settings.Settings, from State, before *topology.Blueprint, list []topology.Transition) {
	for _, t := range list {
		i := slices.IndexFunc(t.Changes, func(c topology.Change) bool { return c.Loses })
		if i < 0 {
			continue
		}
		if slices.Contains(before.Unconverted, t.From) {
			t.Changes[i].Reason += "; a deployment that needs no --drop-state for this operator can convert the stored values"
		}
		for _, other := range list {
			if len(other.Nulls()) > 0 && covers([]string{t.Name()}, other.To) {
				name := consent.Value(topology.ScriptNames(s.Graph).Flag(other.To), EditOf(s, from))
				t.Changes[i].Reason += "; also pass --accept-nulls=" + name + ", or --drop-state drops the stored rows too"
			}
		}
	}
}
