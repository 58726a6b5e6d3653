package physical

import (
	"slices"
)

// Meets returns the indexes of the other sources with event time that share a timed step with a
// source. Such a step waits for the watermarks of both. The topics of one pattern meet each other.
func (p *Plan) Meets(source int) (others []int) {
	own := p.TimedSteps(source)
	for i := range p.Sources {
		if i == source || !p.Sources[i].Time.IsEventTime() {
			continue
		}
		if slices.ContainsFunc(p.TimedSteps(i), func(step int) bool { return slices.Contains(own, step) }) {
			others = append(others, i)
		}
	}
	return others
}

// TimedSteps returns the timed steps that the records of a source reach.
func (p *Plan) TimedSteps(source int) []int {
	return slices.DeleteFunc(p.Downstream(p.Sources[source].Out...), func(step int) bool { return !p.Steps[step].Timed })
}
