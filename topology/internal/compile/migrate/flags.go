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

// releasedNames returns the name that the releases up to d4beb77 had for a last row by time with a TTL.
func (c *comparison) releasedNames(t *Transition) []string {
	top := c.now.Operator(stepname.Owner(t.To))
	if !t.Empty || topOf(top) == nil {
		return nil
	}

	view, generated := strings.CutSuffix(top.Name, "-top")
	former := view + "-last"
	if generated && editsAsAggregate(top) && c.now.Operator(former) == nil && c.before.Operator(former) == nil {
		return []string{former}
	}
	return nil
}
