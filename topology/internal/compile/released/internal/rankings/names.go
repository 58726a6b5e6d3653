package rankings

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
)

// State is found by the name of its step, so a converted step needs the name that SQL generates
// today. An old aggregate latest-last becomes latest-top. If a later ranking of the query had that
// name, it becomes latest-top-2. A rename must also reach the maps that tell where entries and
// in-flight records come from.
//
// ../../../doc.go defines "in-flight record".

// remove deletes a step from the plan. Other steps may still name it as their input, and the caller
// must redirect those.
func (c *Conversion) remove(step string) {
	isStep := func(o blueprint.OperatorBlueprint) bool { return o.Name == step }
	c.plan.Operators = slices.DeleteFunc(c.plan.Operators, isStep)
	delete(c.sources, step)
	delete(c.inputs, step)
}

// rename gives operators and their stages new names, all at once.
func (c *Conversion) rename(names map[string]string) {
	renamed := func(step string) string {
		owner := stepname.Owner(step)
		return cmp.Or(names[owner], owner) + step[len(owner):]
	}

	c.plan.RenameSteps(renamed)
	c.sources, c.inputs = blueprint.WithKeys(c.sources, renamed), blueprint.WithKeys(c.inputs, renamed)
	for stored, step := range c.receivers {
		c.receivers[stored] = renamed(step)
	}
}

// numberedName matches the name that SQL gives a ranking. For latest-top-2, the groups are
// "latest-", "top" and "-2".
var numberedName = regexp.MustCompile(`^(.*-)(top|last)(-\d+)?$`)

// renameLastRows renames each former aggregate for the last row by time from QUERY-last to
// QUERY-top, and numbers the rankings of its query again. Such an aggregate is recognized by the
// form packed.InVersion of its results; see lastRow. The result has the current name of each ranking
// in found, whether it was renamed or not.
func (c *Conversion) renameLastRows(found []*ranking) (converted []string) {
	// byTime has the aggregates to rename, and queries their prefixes, such as "latest-". parts[1]
	// is such a prefix, and parts[2] is "top" or "last".
	byTime, queries := map[string]bool{}, map[string]bool{}
	for _, r := range found {
		if parts := numberedName.FindStringSubmatch(r.name); parts != nil && r.results.Form == packed.InVersion {
			byTime[r.name], queries[parts[1]] = true, true
		}
	}

	// Number the rankings of those queries in the order of the plan. The first of a name gets no
	// number.
	names, counts := map[string]string{}, map[string]int{}
	for _, o := range c.plan.Operators {
		parts := numberedName.FindStringSubmatch(o.Name)
		if parts == nil || !queries[parts[1]] {
			continue
		}

		name := parts[1] + parts[2]
		if byTime[o.Name] {
			name = parts[1] + topVerb
		}
		counts[name]++
		if counts[name] > 1 {
			name += "-" + strconv.Itoa(counts[name])
		}
		names[o.Name] = name
	}
	c.rename(names)

	for _, r := range found {
		converted = append(converted, cmp.Or(names[r.name], r.name))
	}
	return converted
}
