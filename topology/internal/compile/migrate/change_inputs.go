package migrate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// closer is a verb.State of an operator that may treat a span of time as complete, such as a window.
type closer interface {
	// Closes reports whether a record that is due before the operator's watermark gives wrong results.
	Closes() bool
}

// reopenedTime objects to the state of a window or a join that reads a further stream which existed
// before. That stream has a watermark of its own, so its records could reopen closed windows without
// being late. Records that wait in an operator upstream could also be missed, or counted twice. A new
// source is safe, because it starts at the highest watermark of the sources that fed the operator.
func (c *comparison) reopenedTime() objection {
	// stored maps each source and operator that continues to its name in the checkpoint.
	stored, existed := map[string]string{}, map[string]string{}
	for _, s := range c.before.Sources {
		stored[s.Name], existed[s.Name] = s.Name, s.Name
	}
	for _, t := range continuing(c.list) {
		stored[t.To], existed[t.From] = t.From, t.From
	}
	return func(p operatorPair, _ *Transition) string {
		state, _ := blueprint.StateOf(blueprint.VerbsOf(p.now), p.is) // the operator would not continue after an error
		if closing, ok := state.(closer); !ok || !closing.Closes() {
			return ""
		}
		were := feeders(p.before, p.was, existed)
		for _, name := range feeders(p.now, p.is, stored) {
			if !slices.Contains(were, stored[name]) {
				return fmt.Sprintf("it now reads %s, whose watermark may be behind or ahead of its own; "+
					"read the topic with a new source", c.name(name))
			}
		}
		return ""
	}
}

// feeders returns the nearest sources and operators upstream of o that are keys of known.
func feeders(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, known map[string]string) []string {
	names := blueprint.Skipping(b, o.From,
		func(upstream *blueprint.OperatorBlueprint) bool { return known[upstream.Name] == "" })
	return slices.DeleteFunc(names, func(name string) bool { return known[name] == "" })
}
