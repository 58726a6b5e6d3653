package stored

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// --drop-state and --accept-nulls take the name of an operator, or of a view in a SQL script. This
// file finds the steps that such a name covers, and the name that an error should suggest.

// covers reports whether names has a step, or the operator or source that it belongs to.
func covers(names []string, step string) bool {
	return slices.Contains(names, step) || slices.Contains(names, stepname.Owner(step))
}

// drops reports whether the names of --drop-state accept the losses of t.
func drops(names []string, t *topology.Transition) bool {
	named := func(step string) bool { return covers(names, step) }
	return named(t.Name()) || slices.ContainsFunc(topology.DroppedWith(t), named)
}

// flagsFor returns the flags of a start, with the steps in list of each view that they name.
func flagsFor(s *settings.Settings, list []topology.Transition) settings.Restore {
	script := topology.ComparedNames(s.Graph, list)
	withSteps := func(names []string) []string {
		all := slices.Clone(names)
		for _, t := range list {
			for _, step := range []string{t.From, t.To} {
				if step != "" && !covers(names, step) && slices.Contains(names, script.View(step)) {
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
	names := topology.ComparedNames(s.Graph, list)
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
