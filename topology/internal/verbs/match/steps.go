package match

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/rowpattern"
)

// A pattern such as A B+ C is a list of steps, each a variable with a quantifier. A run is a
// partial match: it has reached some step, and taken some records there. This file derives what
// each step needs to decide whether a run is complete, and where the search continues after a
// match.

// patternStep is a step with facts about the rest of the pattern.
type patternStep struct {
	rowpattern.Step
	// condition is an index of plan.conditions.
	condition int
	// greedy is true if no later step may take a record that this step can take. As in Flink, a
	// greedy step never gives a record back. A step with the quantifier ? is not greedy: one run takes
	// the record there, and another skips the step.
	greedy bool
	// requiredFollows is true if a later step needs a record, and greedyFollows if one is greedy.
	requiredFollows, greedyFollows bool
}

// stepsOf derives the facts of each step, from the last step to the first. It omits optional
// reluctant steps at the end of the pattern, such as B*? in A B*?. The match is complete before such
// a step, so it would never take a record.
func stepsOf(pattern rowpattern.Pattern) (steps []patternStep) {
	variables, required, greedy := pattern.Variables(), false, false
	for _, s := range slices.Backward(pattern) {
		if len(steps) == 0 && s.Reluctant && s.Min == 0 {
			continue
		}
		next := patternStep{
			Step: s, condition: slices.Index(variables, s.Variable), greedy: !s.Reluctant && s.Max > 1,
			requiredFollows: required, greedyFollows: greedy,
		}
		steps, required, greedy = append(steps, next), required || s.Min > 0, greedy || next.greedy
	}
	slices.Reverse(steps)
	return steps
}

// mayEnd reports whether a run is a match if it ends with count records in this step.
func (s *patternStep) mayEnd(count int) bool { return count >= s.Min && !s.requiredFollows }

// mustEnd reports whether a run is a match if it ends with count records in this step, and no
// greedy step waits for more records.
func (s *patternStep) mustEnd(count int) bool {
	return s.mayEnd(count) && !s.greedyFollows && (!s.greedy || count == s.Max)
}

// The strategies of match.skip.
const pastLast, toNext, toFirst, toLast = "past_last", "to_next", "to_first", "to_last"

// skip tells where the search continues after a match.
type skip struct{ strategy, variable string }

// resume returns the number of the earliest record that may start another match if this run becomes
// one, or 0 if the run has no such record yet. It is called when variable has taken the record with
// the given number. before is the previous result.
//
// With past_last, the search resumes after the last record of the match. With to_last, it resumes
// at the last record of the chosen variable, and with to_first at its first one. With to_next, the
// result stays 0, so the match discards no later attempt.
func (s skip) resume(before, number int64, variable string) int64 {
	switch {
	case s.strategy == pastLast:
		return number + 1
	case variable == s.variable && (s.strategy == toLast || before == 0):
		return number
	}
	return before
}
