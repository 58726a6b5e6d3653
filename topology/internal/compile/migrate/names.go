package migrate

import (
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// A reason names steps, options and fields through these functions, so that a SQL job gets the words
// of its script.

// namesOf returns the names of the steps of both plans. They are nil without a script.
func namesOf(before, now *blueprint.Blueprint) *scriptnames.Names {
	g := blueprint.GraphOf(now)
	if g == nil {
		return nil
	}
	return g.Names.WithFormer(blueprint.ViewsOf(before))
}

// name returns the words for a step, an operator or a stream.
func (p operatorPair) name(step string) string { return namesOf(p.before, p.now).Step(step) }

func (c *comparison) name(step string) string { return namesOf(c.before, c.now).Step(step) }

func (p *backfillPlanner) name(step string) string { return namesOf(p.before, p.now).Step(step) }

func (r *backlogRules) name(step string) string { return namesOf(r.before, r.now).Step(step) }

// terms returns the words for the options and the fields of the current step.
func (p operatorPair) terms() scriptnames.Terms { return namesOf(p.before, p.now).Terms(p.is.Name) }
