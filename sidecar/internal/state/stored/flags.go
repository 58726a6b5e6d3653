package stored

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// --drop-state and --accept-nulls take the name of an operator, or of a view in a SQL script. This
// file finds the steps that such a name covers, and the name that an error should suggest.

// covers reports whether names has a step, or the operator or source that the step belongs to. For
// example, totals covers totals.order.
func covers(names []string, step string) bool {
	return slices.Contains(names, step) || slices.Contains(names, stepname.Owner(step))
}

// drops reports whether the names of --drop-state accept the losses of t. Besides its own name, a
// transition may list other operators whose name also covers its losses.
func drops(names []string, t *topology.Transition) bool {
	named := func(step string) bool { return covers(names, step) }
	return named(t.Name()) || slices.ContainsFunc(t.DroppedWith, named)
}

// flagsFor returns the restore flags of s. Where --drop-state or --accept-nulls names a view of a
// SQL script, it adds that view's steps in list, under both their stored and their new names.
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
	migrated := func(c topology.Change) bool { return c.Fate == verb.Migrated || c.Field != "" }
	for _, t := range list {
		// Only a step that would otherwise keep its state can be harmed. Skip the new and the
		// removed ones, those that lose state anyway, and those that the step's own name covers.
		if t.From == "" || t.To == "" || len(t.Losses()) > 0 || covers([]string{step}, t.To) {
			continue
		}

		sameView := names.View(t.From) == names.View(step) || names.View(t.To) == names.View(step)
		// --drop-state makes a step start empty if it is renamed or needs a conversion; see
		// conversions.go.
		if sameView && (t.From != t.To || t.ChecksValues() || slices.ContainsFunc(t.Changes, migrated)) {
			return step
		}
	}
	return names.Flag(step)
}
