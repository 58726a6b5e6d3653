package inflight

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// Suppose that records wait for an operator named enrich, which calls a service, and an edit
// replaces that operator by enrich2 with the same input. Their destination is gone, but the records
// are exactly what enrich2 expects. Giving them the new name is cheaper than reading their input
// from Kafka again.

// Replacement returns the destination that takes the place of a removed operator without state, or
// "". The method nextReader decides which new operator, if any, replaces the removed one. stored
// has all destinations of the checkpoint. The result is "" if that operator has in-flight records
// of its own, which are older and must not be overtaken.
func (r *Rereading) Replacement(destination string, stored []string) string {
	// n is the stored operator that the records have yet to enter. r.edited is the new blueprint.
	n, found := r.nodeOf(destination)
	if !found || isSink(n) || r.edited.Operator(n.Name) != nil {
		return ""
	}

	next := r.nextReader(r.before.Operator(n.Name))
	hasOlderRecords := func(other string) bool {
		at, found := r.nodeOf(other)
		return found && at == operatorNode(next)
	}
	if next == "" || slices.ContainsFunc(stored, hasOlderRecords) {
		return ""
	}

	renamed := strings.Replace(destination, physical.StepPrefix+n.Name, physical.StepPrefix+next, 1)
	if _, fits := r.plan.Destination(renamed); !fits {
		return ""
	}
	return renamed
}

// nextReader returns the new operator that gets exactly the records which the removed operator
// (was) used to get, or "". Each of the two must be the only reader of the same unchanged stream.
// The new one must have no other input, no key and no state, be no branch of another operator, and
// read no table. The records must still have each column that the new plan reads.
func (r *Rereading) nextReader(was *blueprint.OperatorBlueprint) string {
	inputs := &diff.Paths{From: r.before, To: r.edited, StopAtAggregates: true}
	// The removed operator must have had one input and no state. That input must be computed as
	// before, and pruning must have left the records all columns that the new plan needs.
	if len(was.From) != 1 || was.HasState() || !inputs.SameInputs(was.From, was.From) ||
		diff.PrunedInFlight(r.before, r.edited, was.Name) {
		return ""
	}

	were := flow{Blueprint: r.before}.readersOf(was.From[0])
	are := flow{Blueprint: r.edited}.readersOf(was.From[0])
	// With a further reader in either plan, it is unclear which reader replaces the removed one.
	if len(were) != 1 || len(are) != 1 || isSink(are[0]) {
		return ""
	}

	is := r.plan.KeyRules().Graph.Operator(are[0].Name)
	// Key is the operator's own key expression, and Keyed is true if it has state. A Branch is a
	// named output of a verb such as route.
	if len(is.Inputs()) != 1 || is.Key != nil || is.Keyed || is.Branch || is.In.Table {
		return ""
	}
	return is.Name
}
