package physical

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// ErrorsPrefix begins the name of a destination for the held errors of a step; see package failing.
const ErrorsPrefix = "errors of "

// errorsName returns such a name. It has a digest of the step and of those before it, because an edit of
// any of them may be the fix of an error. The digest leaves out what depends on the parallelism.
func (p *Plan) errorsName(step int) string {
	var texts []string
	upstream := map[int]bool{step: true}
	for i, s := range slices.Backward(p.Steps[:step+1]) {
		upstream[i] = upstream[i] || p.feedsAny(s.Out, upstream)
		if upstream[i] && s.Role != dag.RoleCombine {
			texts = append(texts, s.Name, s.Does, s.Takes)
		}
	}
	return fmt.Sprintf("%s%s %016x", ErrorsPrefix, p.Steps[step].Name, xxhash.Sum64String(strings.Join(texts, "\n")))
}

// feedsAny reports whether one of the steps is the next behind targets.
func (p *Plan) feedsAny(targets []Target, steps map[int]bool) bool {
	return slices.ContainsFunc(targets, func(t Target) bool {
		return t.Kind == ToStep && steps[t.Index] || t.Kind == ToEdge && p.feedsAny(p.Edges[t.Index].Out, steps)
	})
}

// errorsDestination is Destination for such a name. Every plan has it, so held errors prevent no edit.
// The index of its target is -1 if an edit has made the errors obsolete.
func (p *Plan) errorsDestination(name string) Destination {
	for i, s := range p.Steps {
		if strings.HasPrefix(name, ErrorsPrefix+s.Name+" ") && name == p.errorsName(i) {
			return Destination{Name: name, Target: Target{ToStep, i}, Chain: s.Chain, plan: p}
		}
	}
	return Destination{Name: name, Target: Target{ToStep, -1}, plan: p}
}
