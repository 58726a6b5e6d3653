package stored

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// covers reports whether names has a step, or the operator or source that it belongs to.
func covers(names []string, step string) bool {
	return slices.Contains(names, step) || slices.Contains(names, stepname.Owner(step))
}

// inViews reports whether names has the view of a step. Without a script, a step is its own view.
func inViews(s *settings.Settings, names []string, step string) bool {
	return slices.Contains(names, topology.ScriptNames(s.Graph).View(step))
}

// flagsFor returns the flags of a start, with the steps in list of each view that they name.
func flagsFor(s *settings.Settings, list []topology.Transition) settings.Restore {
	withSteps := func(names []string) []string {
		all := slices.Clone(names)
		for _, t := range list {
			for _, step := range []string{t.From, t.To} {
				if step != "" && !covers(names, step) && inViews(s, names, step) {
					all = append(all, step)
				}
			}
		}
		return all
	}

	flags := s.Restore
	flags.DropState = withSteps(flags.DropState)
	flags.AcceptNulls = withSteps(flags.AcceptNulls)
	return flags
}

// dropName returns the value of --drop-state for a step. That is its view, unless the flag would then
// also reset a step that is migrated or renamed.
func dropName(s *settings.Settings, list []topology.Transition, step string) string {
	names := topology.ScriptNames(s.Graph)
	migrated := func(c topology.Change) bool { return c.Fate == topology.Migrated || c.Field != "" }
	for _, t := range list {
		if t.From == "" || t.To == "" || len(t.Losses()) > 0 || covers([]string{step}, t.To) {
			continue
		}

		sameView := names.View(t.From) == names.View(step) || names.View(t.To) == names.View(step)
		if sameView && (t.From != t.To || t.ChecksValues() || slices.ContainsFunc(t.Changes, migrated)) {
			return step
		}
	}
	return names.Flag(step)
}
