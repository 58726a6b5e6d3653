package migrate

import (
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// StoredViews returns the views of the stored operators, for a result of Compare.
func StoredViews(list []Transition) map[string]scriptnames.Place {
	if len(list) == 0 || list[0].ranked.before == nil {
		return nil
	}
	return blueprint.ViewsOf(list[0].ranked.before)
}

// DroppedWith returns the other names for which --drop-state covers the losses of t.
func DroppedWith(t *Transition) []string { return t.droppedWith }

// causingRankings returns the names of the rankings whose loss alone empties the step of t.
// The releases up to d4beb77 could keep the steps behind a dropped ranking, so their flags omit those.
func (c *comparison) causingRankings(t *Transition) (names []string) {
	for t.Empty && c.now.Operator(t.To) != nil {
		if owner := c.now.Operator(stepname.Owner(t.To)); topOf(owner) != nil {
			names = append(names, c.namesOfRanking(owner)...)
		}
		if t.emptiedBy == "" || len(c.now.Operator(t.To).From) > 1 {
			break
		}
		t = transitionTo(c.list, t.emptiedBy)
	}
	return names
}

// namesOfRanking adds the name that those releases had for a last row by time with a TTL.
func (c *comparison) namesOfRanking(top *blueprint.OperatorBlueprint) []string {
	view, generated := strings.CutSuffix(top.Name, "-top")
	former := view + "-last"
	if generated && editsAsAggregate(top) && c.now.Operator(former) == nil && c.before.Operator(former) == nil {
		return []string{top.Name, former}
	}
	return []string{top.Name}
}
