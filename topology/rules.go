package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
)

// State is found by the bytes of its key. Key form 0 and key form 1 give different bytes for some
// records: see expression.Program.Legacy. Stored keys cannot be converted, because rounded digits
// are lost and the bytes do not tell a string from an object. So an operator keeps the key form
// that its state was started with, and every expression that its keys derive from runs under the
// rules of that form.

// CanonicalKeyForm is OperatorBlueprint.KeyForm for state that is keyed in canonical form.
const CanonicalKeyForm = 1

// rules chooses between the current and the legacy program of each expression of a plan.
type rules struct {
	graph *Graph
	// basic is true for a basic plan, which runs beside binaries that have only the legacy rules.
	basic bool
	// canonical names the operators with key form 1, among those where the form matters.
	canonical []string
	// legacy holds the expressions that the keys of the other operators derive from.
	legacy []*expression.Program
}

// program returns the program that a step runs for p. A nil receiver stands for a new job.
func (r *rules) program(p *expression.Program) *expression.Program {
	if r != nil && p != nil && (r.basic && len(r.canonical) == 0 || slices.Contains(r.legacy, p)) {
		return p.Legacy()
	}
	return p
}

// choose gives key form 1 to the operators for which wanted is true. An operator that shares an
// expression with one of form 0 gets form 0 too, so its keys stay the same if the other is removed.
func (r *rules) choose(wanted func(operator string) bool) {
	r.canonical, r.legacy = nil, nil
	sources := map[string][]*expression.Program{}
	for i := range r.graph.Operators {
		o := &r.graph.Operators[i]
		// State with a StateSpec always records its form, so that a later change of its expressions
		// does not take it for form 0.
		if sources[o.Name] = r.graph.keySources(o); len(sources[o.Name]) > 0 || o.stored.spec != nil {
			r.canonical = append(r.canonical, o.Name)
		}
	}
	isLegacy := func(p *expression.Program) bool { return slices.Contains(r.legacy, p) }
	for {
		i := slices.IndexFunc(r.canonical, func(name string) bool { return !wanted(name) || slices.ContainsFunc(sources[name], isLegacy) })
		if i < 0 {
			return
		}
		r.legacy = append(r.legacy, sources[r.canonical[i]]...)
		r.canonical = slices.Delete(r.canonical, i, i+1)
	}
}

// KeepKeyForms makes each operator that continues with stored state compute its keys as that state
// has them. It must be called before any step is built.
func (p *Plan) KeepKeyForms(transitions []Transition) {
	p.rules.choose(func(operator string) bool {
		i := slices.IndexFunc(transitions, func(t Transition) bool { return t.To == operator && t.continues })
		if i < 0 {
			return !p.rules.basic
		}
		return transitions[i].keyForm == CanonicalKeyForm
	})
}

// CanonicalKeys names the operators that have key form 1, among those where the form matters. A
// binary without key forms cannot run the plan unless the result is empty.
func (p *Plan) CanonicalKeys() []string { return slices.Clone(p.rules.canonical) }

// SetCanonicalKeys makes p compute keys like the plan whose CanonicalKeys are given. It must be
// called before any step is built.
func (p *Plan) SetCanonicalKeys(operators []string) {
	p.rules.choose(func(operator string) bool { return slices.Contains(operators, operator) })
}

// Blueprint is the blueprint of the plan's graph with the key form of each operator. Checkpoints
// store this one.
func (p *Plan) Blueprint() *Blueprint {
	b := p.rules.graph.Blueprint()
	for _, name := range p.rules.canonical {
		b.operator(name).KeyForm = CanonicalKeyForm
	}
	return b
}

// KeyFormNotes returns a change for each operator that continues with key form 0 where that form
// may matter. No state is lost by them.
func (g *Graph) KeyFormNotes(transitions []Transition) []Change {
	var notes []Change
	for _, t := range transitions {
		if o := g.operator(t.To); t.continues && t.keyForm != CanonicalKeyForm && len(g.keySources(o)) > 0 {
			notes = append(notes, Change{Operator: t.To, Fate: Kept, Reason: "its keys stay in key form 0, in which " +
				"objects are compared by their text and numbers with a point are rounded to floats"})
		}
	}
	return notes
}
