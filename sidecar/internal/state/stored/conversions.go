package stored

import (
	"slices"

	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// A conversion of stored values can stop a start: a value may not fit its new type, or the pipeline
// may read null. A start with --drop-state must succeed, so it drops such state instead. The flag
// also keeps a renamed field, or a step with another generated name, from taking the state over.

// declineConversions adds the steps whose state is not to be converted to before.Unconverted, and
// those that get the flag to before.Dropping. It reports whether it has added one.
func declineConversions(r settings.Restore, before *topology.Blueprint, list []topology.Transition) (added bool) {
	// A step that loses state will get the flag, so a plan without flags must show its whole effect.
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
		mayFail := t.ChecksValues() && covers(dropping, t.To)
		refused := len(t.Nulls()) > 0 && covers(r.DropState, t.To) && !covers(r.AcceptNulls, t.To)
		if (mayFail || refused) && !slices.Contains(before.Unconverted, t.From) {
			before.Unconverted, added = append(before.Unconverted, t.From), true
		}
	}
	return added
}

// explainDrops extends the first loss of each step by the way to lose less.
func explainDrops(s *settings.Settings, before *topology.Blueprint, list []topology.Transition) {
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
				name := topology.ScriptNames(s.Graph).Flag(other.To)
				t.Changes[i].Reason += "; also pass --accept-nulls=" + name + ", or --drop-state drops the stored rows too"
			}
		}
	}
}
