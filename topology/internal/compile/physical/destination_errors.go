package physical

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// When an expression fails on a row of a table, the error is held, because the row may be replaced
// in a moment. A checkpoint can store held errors like in-flight records, under a name such as
// "errors of ratio DIGESTS". After a plain restart, they must come back. After an edit that fixes
// the expression, they must not stop the job. The digests in the name tell the two cases apart.
//
// Take a map with total / n, and a row with n = 0. If an edit changes the map, the first digest
// differs, and the error is dropped. If it changes only a step before the map, the second differs.
// The error is then dropped only if a backfill sends the rows again.
//
// ../doc.go defines "in-flight record".

// ErrorsPrefix begins the name of a destination for the held errors of a step; see package failing.
const ErrorsPrefix = "errors of "

// errorsName returns the destination for the held errors of a step. The name ends with two digests:
// the first of the step itself, and the second of all steps upstream of it.
func (p *Plan) errorsName(step int) string {
	return p.errorsHead(step) + digestOf(p.upstreamOf(step)...)
}

// errorsHead returns the part of errorsName that depends only on the step itself.
func (p *Plan) errorsHead(step int) string {
	return ErrorsPrefix + p.Steps[step].Name + " " + digestOf(&p.Steps[step])
}

// digestOf hashes the names, the summaries and the input descriptions of steps.
func digestOf(steps ...*Step) string {
	var texts []string
	for _, s := range steps {
		texts = append(texts, s.Name, s.Does, s.Takes)
	}
	return fmt.Sprintf("%016x", xxhash.Sum64String(strings.Join(texts, "\n")))
}

// upstreamOf returns the steps that lead to a step, except for combiners (the steps that
// pre-aggregate before an edge). Whether a plan has those depends on the parallelism, which must
// not change the digest.
func (p *Plan) upstreamOf(step int) (steps []*Step) {
	leads := map[int]bool{step: true}
	for i := step - 1; i >= 0; i-- {
		leads[i] = p.feedsAny(p.Steps[i].Out, leads)
		if leads[i] && p.Steps[i].Role != dag.RoleCombine {
			steps = append(steps, &p.Steps[i])
		}
	}
	return steps
}

// feedsAny reports whether targets lead to one of the steps, directly or through edges alone.
func (p *Plan) feedsAny(targets []Target, steps map[int]bool) bool {
	return slices.ContainsFunc(targets, func(t Target) bool {
		return t.Kind == ToStep && steps[t.Index] || t.Kind == ToEdge && p.feedsAny(p.Edges[t.Index].Out, steps)
	})
}

// errorsDestination finds the step for stored errors. The index of its target is -1 if the errors
// are obsolete. They are obsolete in two cases: an edit has changed the step itself, or it has
// changed a step upstream and a backfill sends the rows again.
func (p *Plan) errorsDestination(name string) Destination {
	for i := range p.Steps {
		if !strings.HasPrefix(name, p.errorsHead(i)) {
			continue
		}
		recomputed := slices.ContainsFunc(p.upstreamOf(i), func(s *Step) bool { return s.Backfill != nil })
		if !recomputed || name == p.errorsName(i) {
			return Destination{Name: name, Target: Target{ToStep, i}, Chain: p.Steps[i].Chain, plan: p}
		}
	}
	return Destination{Name: name, Target: Target{ToStep, -1}, plan: p}
}
