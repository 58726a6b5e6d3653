package released

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/rankings"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

// After Convert, the stored plan may have steps that the checkpoint lacks. Today's top latest-top,
// for example, may stand for the stored aggregate latest-last and its stage Order. Those two are
// its holders. The methods here present the checkpoint as if it matched the converted plan. Each
// applies the conversion of rankings first, and then that of repeated calls; the packages in
// internal describe both.
//
// ../doc.go defines "stage", "in-flight record" and "top".

// Holders returns the steps of the checkpoint from whose entries those of a step of Before are made. The
// main one comes first.
func (c Conversion) Holders(step string) []string { return c.rankings.Holders(c.repeats.Holder(step)) }

// QueueHolders returns the stored steps whose waiting records go to a step. A repeated call copies
// only the rows of its holder, so it does not count.
func (c Conversion) QueueHolders(step string) []string { return c.rankings.Holders(step) }

// Rewrites reports whether the entries of a step differ from the stored ones.
func (c Conversion) Rewrites(step string) bool {
	return c.rankings.Rewrites(step) || c.repeats.Rewrites(step)
}

// Note returns what weir plan says about the conversion of a step, or "".
func (c Conversion) Note(step string) string {
	if !c.rankings.Rewrites(step) {
		return ""
	}
	return "its rows are converted from the layout of an earlier release"
}

// Entries returns the entries of a step of Before. stored returns those of a step of the checkpoint,
// which has the given number of key groups.
func (c Conversion) Entries(step string, stored func(step string) keyed.Entries, groups int) keyed.Entries {
	held := c.rankings.Entries(c.repeats.Holder(step), stored, groups)
	return c.repeats.Entries(step, held)
}

// Destination returns the name that a stored destination of in-flight records has in WithoutRepeats.
func (c Conversion) Destination(stored string) string { return c.rankings.Destination(stored) }

// DestinationWithRepeats returns the name under which the records for a result of Destination also get
// the results of the repeated calls that they lack.
func (c Conversion) DestinationWithRepeats(name string) string { return c.repeats.Destination(name) }

// EntriesOf returns the migration that the entries of a stored operator need before those for an edit.
// It returns the zero value if they need none.
func EntriesOf(o *blueprint.OperatorBlueprint) verb.Comparison {
	for _, v := range versions {
		if convert := v.entries[o.StateForm]; convert != nil {
			return convert()
		}
	}
	return verb.Comparison{}
}

// Unpacker returns the decoder for a step whose rows are stored in the lists of a top, with one
// entry for each list. holder names that top. b is a result of Parse, of any version. The decoder
// is nil for a step that needs none.
func Unpacker(b *blueprint.Blueprint, step string, groups int) (_ *top.Unpacker, holder string, err error) {
	return rankings.Unpacker(b, step, groups)
}
