package diff

import (
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// A reason names steps, options and fields through these functions, so that a SQL job gets the
// words of its script.
//
// The author of a script knows the view totals, and not its generated step totals-group.rows. A
// removed view is known only to the stored plan, so the names come from both plans.

// NamesOf returns the names of the steps of both plans. The result is nil without a script, and its
// methods then return names unchanged.
func NamesOf(before, now *blueprint.Blueprint) *scriptnames.Names {
	g := now.Graph()
	if g == nil {
		return nil
	}
	return g.Names.WithFormer(before.Views())
}

// Name returns the words for a step, an operator or a stream.
func (p Pair) Name(step string) string { return NamesOf(p.Before, p.Now).Step(step) }

// Terms returns the words for the options and the fields of the current step.
func (p Pair) Terms() scriptnames.Terms { return NamesOf(p.Before, p.Now).Terms(p.Is.Name) }
