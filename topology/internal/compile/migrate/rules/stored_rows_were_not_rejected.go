package rules

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Up to plan version 4, reading NaN or an infinity as a DOUBLE was a record error. A table has
// stored such a row all the same, but a count over that table lacks it. Today the row is valid, so
// its deletion would take it out of a count that never had it.

// StoredRowsWereNotRejected makes the first restore of such a plan check the rows of each source
// from which a query reads a DOUBLE. A job that stops at each record error needs no check, because
// it has never taken a checkpoint with a rejected row.
func (OnStep) StoredRowsWereNotRejected(p diff.Pair, t *decision.Transition) string {
	graph := p.Now.Graph()
	if graph == nil || !p.Before.RejectedNonFinite() {
		return ""
	}
	source := graph.Source(stepname.Owner(t.To))
	tolerates := func(s dag.SourceNode) bool { return s.OnError.Policy != dag.Fail }
	if source == nil || !slices.ContainsFunc(graph.Sources, tolerates) { // in a join, either side's policy may apply
		return ""
	}
	fields := doublesReadFrom(p.Now, source.Name)
	if len(fields) == 0 {
		return ""
	}
	// As in StoredRowsKeepTheirPrimaryKey, --drop-state is the way past a failed check.
	if slices.Contains(p.Before.Unconverted, t.From) {
		return "its stored rows may have NaN or an infinity, which the former release has rejected"
	}

	check := func() verb.Migration { return stage.CheckFinite(source.Name, fields) }
	t.Do(action.Get[action.Migrate](t.Actions).After(check), action.CheckValues{})
	return ""
}

// doublesReadFrom returns the names of the fields that the operators downstream of a source read as a
// DOUBLE, or cast to one. Some of those may be fields of another input.
func doublesReadFrom(b *blueprint.Blueprint, source string) map[string]bool {
	fields, graph := map[string]bool{}, b.Graph()
	for i := range graph.Operators {
		o := &graph.Operators[i]
		if !b.Reaches(source, o.Inputs()) {
			continue
		}
		for _, program := range o.Programs() {
			for _, field := range steps.NonFiniteFields(program) {
				fields[field] = true
			}
		}
	}
	return fields
}
