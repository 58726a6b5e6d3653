package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// floatSums tells how the stored state of a running aggregate has added floats.
type floatSums int

const (
	noSums floatSums = iota
	roundedSums
	exactSums
)

func floatSumsOf(stored *blueprint.OperatorBlueprint) floatSums {
	switch {
	case stored.ExactSums:
		return exactSums
	case stored.State.SumsFloats():
		return roundedSums
	}
	return noSums
}

// chooseExactSums lets each running aggregate add floats as its stored state has. Those without
// stored float sums add exactly if mayStart is true.
func chooseExactSums(p *physical.Plan, transitions []Transition, mayStart bool) {
	stored := map[string]floatSums{}
	for _, t := range continuing(transitions) {
		stored[t.To] = t.sums
	}

	var exact []string
	operators := p.KeyRules().Graph.Operators
	for i := range operators {
		o := &operators[i]
		layout, _ := o.Compiled.State.(*aggregate.Layout)
		starts := mayStart && stored[o.Name] == noSums && layout.SumsFloats()
		if starts || stored[o.Name] == exactSums {
			exact = append(exact, o.Name)
		}
	}
	p.Forms().ExactSums = exact
}

// continuesExactSums reports whether an operator continues with stored exact sums.
func continuesExactSums(transitions []Transition) bool {
	return slices.ContainsFunc(transitions, func(t Transition) bool { return t.continues && t.sums == exactSums })
}
