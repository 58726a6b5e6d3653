package dag

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
)

// A key form is a version of the rules that turn the value of a key into bytes. In the old form 0,
// {"a":1,"b":2} and {"b":2,"a":1} are two keys. In the canonical form 1, they are one.
//
// State is found by the bytes of its key. Key form 0 and key form 1 give different bytes for some
// records: see expression.Program.Legacy. Stored keys cannot be converted, because rounded digits
// are lost and the bytes do not tell a string from an object. So an operator keeps the key form
// that its state was started with, and every expression that its keys derive from runs under the
// rules of that form.
//
// ../doc.go defines "key form".

// KeyRules chooses between the current and the legacy program of each expression of a plan.
type KeyRules struct {
	Graph *Graph
	// Basic is true for a basic plan, which has only form 0. No job runs such a plan; see
	// topology.NewBasicPlan.
	Basic bool
	// Canonical names the operators with key form 1, among those where the form matters.
	Canonical []string
	// legacy holds the expressions that the keys of the other operators derive from.
	legacy []*expression.Program
}

// Program returns the program that a step runs for p. That is the legacy version of p, which
// follows key form 0, if the keys of an operator with that form derive from p. Otherwise it is p
// itself. A nil receiver stands for a new job, which needs no legacy programs.
func (r *KeyRules) Program(p *expression.Program) *expression.Program {
	// A basic plan in which no operator has form 1 runs every expression in its legacy version.
	if r != nil && p != nil && (r.Basic && len(r.Canonical) == 0 || slices.Contains(r.legacy, p)) {
		return p.Legacy()
	}
	return p
}

// Choose gives key form 1 to the operators for which wanted is true. An operator that shares an
// expression with one of form 0 gets form 0 too, because that expression runs in only one form. As
// its own form is then recorded as 0, its keys stay the same if a later edit removes the operator
// that forced that form on it.
func (r *KeyRules) Choose(wanted func(operator string) bool) {
	r.Canonical, r.legacy = nil, nil
	// sources has, by operator, the expressions that compute its keys and whose results depend on
	// the form.
	sources := map[string][]*expression.Program{}
	for i := range r.Graph.Operators {
		o := &r.Graph.Operators[i]
		// An operator that stores a description of its state in checkpoints (Stored.Spec) is a
		// candidate for Canonical even if none of its expressions depends on the form yet. If it were
		// left out, a later edit that adds such an expression would mistake its state for form 0.
		sources[o.Name] = r.Graph.KeySources(o)
		if len(sources[o.Name]) > 0 || o.Stored.Spec != nil {
			r.Canonical = append(r.Canonical, o.Name)
		}
	}
	// Move one operator at a time to form 0. Its expressions may force further operators to follow.
	isLegacy := func(p *expression.Program) bool { return slices.Contains(r.legacy, p) }
	for {
		i := slices.IndexFunc(r.Canonical, func(name string) bool {
			return !wanted(name) || slices.ContainsFunc(sources[name], isLegacy)
		})
		if i < 0 {
			return
		}
		r.legacy = append(r.legacy, sources[r.Canonical[i]]...)
		r.Canonical = slices.Delete(r.Canonical, i, i+1)
	}
}
