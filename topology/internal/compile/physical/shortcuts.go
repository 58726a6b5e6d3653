package physical

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A plan is first made without knowing the stored state. Two things depend on that state, and
// change the layout: the shortcuts that the job can take, and the former outputs, which are topics
// that an edit has removed while records waited for them. So the plan keeps the function of package
// lower that has built it, and runs that again.
//
// ../doc.go defines "in-flight record" and "blueprint".

// SetLayout gives a new plan the function that adds its sources, chains, steps, edges and outputs,
// and calls it.
func (p *Plan) SetLayout(layOut func()) {
	p.layOut = layOut
	layOut()
}

// Shortcuts returns the shortcuts that p takes.
func (p *Plan) Shortcuts() dag.Shortcuts { return p.shortcuts }

// TakeShortcuts lays p out again with some shortcuts of its graph. It must be called before any step
// is built. The remaining steps keep their names, so in-flight records still find them.
func (p *Plan) TakeShortcuts(list dag.Shortcuts) {
	if slices.Equal(list, p.shortcuts) {
		return
	}

	p.shortcuts = list
	p.layOutAgain()
}

// FormerOutputs returns the number of partitions of each former output, by topic.
func (p *Plan) FormerOutputs() map[string]int { return p.formerOutputs }

// SetFormerOutputs lays p out again with the given former outputs. It must be called before any
// step is built.
func (p *Plan) SetFormerOutputs(partitions map[string]int) {
	if !maps.Equal(partitions, p.formerOutputs) {
		p.formerOutputs = partitions
		p.layOutAgain()
	}
}

// layOutAgain rebuilds the chains, steps, edges and outputs. The sources keep their fields, and
// only their targets (Source.Out) are replaced.
func (p *Plan) layOutAgain() {
	sources := p.Sources // the job may have changed their names and their starts
	p.Sources, p.Chains, p.Steps, p.Edges, p.Outputs = nil, nil, nil, nil, nil
	p.layOut()

	for i := range sources {
		sources[i].Out = p.Sources[i].Out
	}
	p.Sources = sources
	// The new steps do not know their parts in a backfill yet. The call has succeeded before.
	_ = p.SetBackfill(p.Backfill)
}

// noteShortcuts records the shortcuts of p in its blueprint. A later restore learns from this what
// the state lacks. The cases are an operator that shares the state of an equal one, a top that
// stores nothing, the last join of a star (joins that store their common left table only
// once), a step that stores only some fields, and a join that skips rows.
func (p *Plan) noteShortcuts(b *blueprint.Blueprint) {
	for _, s := range p.shortcuts {
		for i := range b.Operators {
			switch o := &b.Operators[i]; {
			case s.SameAs != "" && stepname.Owner(o.Name) == s.Operator:
				o.SameAs = s.SameAs + strings.TrimPrefix(o.Name, s.Operator)
			case s.RowsOf != "" && o.Name == s.Operator:
				o.Bypassed = true
			case s.Star != nil && o.Name == s.Operator:
				o.Star = s.Star
			case s.Fields != nil && o.Name == s.Operator:
				o.Pruned = s.Fields
			case s.Skips != nil && o.Name == s.Operator:
				o.Skips = append(o.Skips, *s.Skips)
				// The join is a lookup whose table only some lanes store, one in each subtask.
				if s.TableCopies != nil {
					o.Lanes = s.TableCopies.Storing(p.Owners)
				}
			}
		}
	}
}
