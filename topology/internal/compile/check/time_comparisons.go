package check

import (
	"iter"
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/verb"
)

// Inside the job, the timestamps of a schema are JSON strings. So placed > "yesterday" would
// compile, and compare two texts. This file looks up the type that each compared field has in its
// source, and reports such mistakes.

// checkTimeComparisons reports each comparison of a timestamp with a constant that is not a time,
// or with a value that would wrongly be compared as text.
func (c *compilation) checkTimeComparisons() {
	hasTypes := func(s dag.SourceNode) bool { return s.Decoding != nil }
	if len(c.faults) > 0 || !slices.ContainsFunc(c.graph.Sources, hasTypes) {
		return
	}
	for arg, problem := range timeMismatches(c.graph) {
		c.errorf(arg, "%s", problem)
	}
}

// timeMismatches yields each expression that has a wrong comparison of a timestamp, with the reason.
func timeMismatches(g *dag.Graph) iter.Seq2[verb.Arg, string] {
	return func(yield func(verb.Arg, string) bool) {
		// copied finds the type that a field has in its source, if the operators in between have only
		// copied the field, as map: {placed: at} does. A computed field has no such type.
		copied := copiedTypesOf(g)
		for i := range g.Operators {
			o := &g.Operators[i]
			for _, e := range o.Expressions {
				for _, sides := range expression.Comparisons(e.Program.Source()) {
					problem := timeMismatch(copied, o, sides)
					if problem != "" && !yield(e.Arg, problem) {
						return
					}
				}
			}
		}
	}
}

// timeMismatch tells what is wrong with a comparison, or returns "". sides are its two operands.
//
// If the schema is inside the records, as with Kafka Connect, the compiler does not know that a
// field is a timestamp. The field is then compared as text, which is right only if both sides have
// the same zone and number of digits.
func timeMismatch(c *copiedTypes, o *dag.OperatorNode, sides expression.Comparison) string {
	// IsTime is true for an operand whose type was known at compile time to be a timestamp or a date,
	// as from the schema of the source or from a field that it declares as a time. Such an operand is
	// compared as a time, so only a constant can be wrong.
	if o.Scope.IsTime(sides.Path) || o.Scope.IsTime(sides.OtherPath) {
		return schemas.NotATime(sides.Path, c.inputType(o, sides.Path), sides.Constant)
	}
	return textMismatch(c, o, sides)
}

// textMismatch tells why the two sides cannot be compared as text, or returns "".
func textMismatch(c *copiedTypes, o *dag.OperatorNode, sides expression.Comparison) string {
	return schemas.TimeMismatch(sides.Path, c.inputType(o, sides.Path), sides.Constant, c.inputType(o, sides.OtherPath))
}

// WrongTimeComparisons repeats the check while the job runs, for sources whose schema is inside
// their records, and so was unknown to the compiler. Such a source notes the time fields of that
// schema as it decodes records, so the same search finds more types than at compile time. The
// result has a message for each timestamp that is compared as text with a value in another form.
// Any goroutine may call it.
func WrongTimeComparisons(g *dag.Graph) (messages []string) {
	if !slices.ContainsFunc(g.Sources, func(s dag.SourceNode) bool { return s.Decoding.DescribedByRecords() }) {
		return nil
	}
	for arg, problem := range timeMismatches(g) {
		messages = append(messages, arg.Path+": "+problem)
	}
	return messages
}
