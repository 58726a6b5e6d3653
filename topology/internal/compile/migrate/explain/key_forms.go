package explain

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/verb"
)

// An operator keeps the rules by which its stored keys were written; see dag/key_rules.go. Under
// the old rules, {"a":1,"b":2} and {"b":2,"a":1} are two keys, although a new job has one. The user
// should know why two jobs of one file can differ.

// KeyFormNotes returns a change for each operator that continues with key form 0 (the old rules).
// KeySources are the expressions that compute a key and whose results depend on the form. An
// operator without any gets no note. These changes lose no state.
func KeyFormNotes(g *dag.Graph, transitions decision.List) []decision.Change {
	var notes []decision.Change
	for _, t := range transitions {
		if o := g.Operator(t.To); t.Continues() && t.KeyForm() != blueprint.CanonicalKeyForm && len(g.KeySources(o)) > 0 {
			notes = append(notes, decision.Change{
				Operator: t.To, Fate: verb.Kept,
				Reason: "its keys stay in key form 0, in which objects are compared by their text " +
					"and numbers with a point are rounded to floats",
			})
		}
	}
	return notes
}
