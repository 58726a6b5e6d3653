package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// Suppose that hourly windows over web orders have closed up to 10:00. An edit adds the shop
// orders, which the job already reads for another query, and whose watermark is at 8:00. The window
// of 9:00 would be written a second time, with only the shop orders.

// WindowGainsNoRunningInput concerns a step that treats the time before its watermark as complete
// (ClosesTime), such as a window. It refuses the state if the step reads a further stream which
// existed before. That stream has a watermark of its own, so its records could reopen closed
// windows without being late. Records that wait in an operator upstream could also be missed, or
// counted twice. A new source is safe, because it starts at the highest watermark of the sources
// that fed the operator.
func (r OnInputs) WindowGainsNoRunningInput(p diff.Pair, _ *decision.Transition) string {
	if !inspect.ClosesTime(p.Now, p.Is) {
		return ""
	}

	// stored maps each source and operator that continues to its name in the checkpoint. existed
	// has the same steps by their stored names, for the search in the stored plan.
	stored, existed := map[string]string{}, map[string]string{}
	for _, s := range p.Before.Sources {
		stored[s.Name], existed[s.Name] = s.Name, s.Name
	}
	for _, t := range r.initial.Continuing() {
		stored[t.To], existed[t.From] = t.From, t.From
	}

	were := feeders(p.Before, p.Was, existed)
	for _, name := range feeders(p.Now, p.Is, stored) {
		if !slices.Contains(were, stored[name]) {
			return fmt.Sprintf("it now reads %s, whose watermark may be behind or ahead of its own; "+
				"read the topic with a new source", p.Name(name))
		}
	}
	return ""
}

// feeders returns the nearest sources and operators upstream of o that are keys of known.
func feeders(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, known map[string]string) []string {
	names := b.Skipping(o.From,
		func(upstream *blueprint.OperatorBlueprint) bool { return known[upstream.Name] == "" })
	return slices.DeleteFunc(names, func(name string) bool { return known[name] == "" })
}
