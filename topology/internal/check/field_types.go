package check

import (
	"iter"

	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// checkTimeComparisons reports each comparison of a timestamp with one in another form. Timestamps
// are compared as text, which is right only if both have the same zone and number of digits.
func (c *compilation) checkTimeComparisons() {
	if len(c.faults) > 0 || !c.schemas.Active() {
		return
	}
	for arg, problem := range timeMismatches(c.graph) {
		c.errorf(arg, "%s", problem)
	}
}

// timeMismatches yields each expression that compares timestamps of different forms, with the reason.
func timeMismatches(g *dag.Graph) iter.Seq2[verb.Arg, string] {
	return func(yield func(verb.Arg, string) bool) {
		for i := range g.Operators {
			o := &g.Operators[i]
			for _, e := range o.Expressions {
				for _, sides := range expression.Comparisons(e.Program.Source()) {
					problem := schemas.TimeMismatch(sides.Path, g.InputType(o, sides.Path), sides.Constant, g.InputType(o, sides.OtherPath))
					if problem != "" && !yield(e.Arg, problem) {
						return
					}
				}
			}
		}
	}
}

// WrongTimeComparisons returns a message for each comparison of a timestamp with one in another form
// that compiling could not refuse, because the schema came inside the records. Any goroutine may
// call it.
func WrongTimeComparisons(g *dag.Graph) (messages []string) {
	if !slices.ContainsFunc(g.Sources, func(s dag.SourceNode) bool { return s.Decoding.DescribedByRecords() }) {
		return nil
	}
	for arg, problem := range timeMismatches(g) {
		messages = append(messages, arg.Path+": "+problem)
	}
	return messages
}
