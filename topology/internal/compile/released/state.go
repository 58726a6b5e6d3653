package released

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/rankings"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

// Convert rewrites only the stored plan. The checkpoint still has its entries (the keys and values
// of the state) under the old step names, and in the old layout. The methods in this file let a
// restore read the checkpoint as if the converted plan, Conversion.Before, had written it. Two
// conversions need that.
//
// The first is for rankings, which are queries that keep the first rows of each key:
//
//	SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts DESC) AS n FROM users  -- keep n = 1
//
// A plan of version 0 may run that as two steps: latest-last.order sorts the records by time, and
// the aggregate latest-last stores the last row of each id. Today the single step latest-top does
// both, so its entries must be made from those of the two old steps. A stored step that supplies
// entries in this way is called a holder.
//
// The second is for repeated calls, or repeats. For SELECT token(), token(), a plan of version 0
// calls the function once and uses the result twice. Today the second call, the repeat, is an
// operator of its own. The checkpoint has no rows for it, so they are copied from those of the
// first call, which is its holder.
//
// Where both apply, the conversion of rankings comes first. The packages internal/rankings and
// internal/repeats have the details. ../doc.go defines "in-flight record" and "top".

// Holders takes a step of the converted plan, and returns the steps of the checkpoint from which
// its entries are made. The one with most of the entries comes first. A step that no conversion
// affects is its own holder.
func (c Conversion) Holders(step string) []string { return c.rankings.Holders(c.repeats.Holder(step)) }

// Rewrites reports whether the stored entries must be converted before a step of the converted plan
// can use them. It is false if at most the name of the step has changed.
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

// Entries returns the entries for a step of the converted plan. It reads those of the step's
// holders through the function stored, and converts them. groups is the number of key groups in the
// checkpoint.
func (c Conversion) Entries(step string, stored func(step string) keyed.Entries, groups int) keyed.Entries {
	held := c.rankings.Entries(c.repeats.Holder(step), stored, groups)
	return c.repeats.Entries(step, held)
}

// Destination translates a name under which the checkpoint has filed in-flight records. Such a
// name, a destination, tells which step gets the records, by which key, and with which columns, as
// in "operator total by shop (price int)". The conversion of rankings can change all three: records
// for latest-last must now go to latest-top.
//
// The result ignores repeats, so it fits the plan c.WithoutRepeats.
func (c Conversion) Destination(stored string) string { return c.rankings.Destination(stored) }

// DestinationWithRepeats is the second half of that translation, and takes a result of Destination.
// Old in-flight records that have passed the first call of token() have one result column, but a
// step after the repeat now expects two. For such a step, the returned name also lists the repeats
// that the records have missed. The restore then fills their columns with the result of the first
// call. Any other name is returned unchanged.
func (c Conversion) DestinationWithRepeats(name string) string { return c.repeats.Destination(name) }

// EntriesOf returns the migration for an operator whose entries are stored in an older layout,
// which Parse notes in o.StateForm. A restore runs it before any migration that an edit needs. The
// result is the zero value if the layout is current.
func EntriesOf(o *blueprint.OperatorBlueprint) verb.Comparison {
	for _, v := range versions {
		if convert := v.entries[o.StateForm]; convert != nil {
			return convert()
		}
	}
	return verb.Comparison{}
}

// Unpacker returns a decoder for a step whose rows cannot be read directly from a checkpoint. A
// top-3 may pack the three rows of a key into one entry, and the table of its results then stores
// nothing itself. The decoder makes the entries of the step from those packed entries, and holder
// names the top that has them. The decoder is nil for a step that needs none.
//
// b is a stored plan of any version, as Parse returns it. groups is the number of key groups in the
// checkpoint.
func Unpacker(b *blueprint.Blueprint, step string, groups int) (_ *top.Unpacker, holder string, err error) {
	return rankings.Unpacker(b, step, groups)
}
