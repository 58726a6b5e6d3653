package topology

import (
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/args"
	"github.com/weirstream/weir/topology/internal/spelling"
	"github.com/weirstream/weir/topology/verb"
)

// A blueprint describes a pipeline in texts that quote its expressions and durations. To compare by
// meaning, the new pipeline is compiled again with each stored spelling that means the same, and
// that blueprint is compared. The recompiled graph is never run or stored. See docs/compiler.md.

// respelling is another text for the key or the argument at a path of the pipeline file.
type respelling struct{ path, text string }

// respeller moves a graph towards the spellings of a stored blueprint.
type respeller struct {
	before, now *Blueprint
	sameKeys    func(operator string) bool
	// literal is the comparison without any respelling.
	literal []Transition
	// graph is equivalent to now.graph, and has the respellings that were adopted so far.
	graph *Graph
}

// spelledAs returns the blueprint of an equivalent pipeline that is spelled like before where possible.
func (b *Blueprint) spelledAs(before *Blueprint, sameKeys func(operator string) bool) *Blueprint {
	if b.graph == nil {
		return b
	}
	r := respeller{before: before, now: b, sameKeys: sameKeys, graph: b.graph}
	var durations, expressions [][]respelling
	for i := range b.graph.Operators {
		if o := &b.graph.Operators[i]; !o.isBranch {
			durations = append(durations, r.durations(o))
			expressions = append(expressions, slices.Concat(r.keys(o), r.arguments(o)))
		}
	}
	isEmpty := func(list []respelling) bool { return len(list) == 0 }
	durations, expressions = slices.DeleteFunc(durations, isEmpty), slices.DeleteFunc(expressions, isEmpty)
	if len(durations)+len(expressions) == 0 {
		return b
	}
	r.literal = compareTexts(before, b, sameKeys)
	r.adopt(durations)
	r.adopt(expressions)
	return b.withOperatorsOf(r.graph)
}

// withOperatorsOf returns a copy of b that describes the operators of a recompiled graph.
func (b *Blueprint) withOperatorsOf(g *Graph) *Blueprint {
	respelled, other := *b, g.Blueprint()
	respelled.Operators, respelled.columnPickers = other.Operators, other.columnPickers
	return &respelled
}

// One call of adopt recompiles the graph minTrials times, or until it has compiled maxTrialExpressions
// expressions if that is later. The remaining respellings count as changes.
const minTrials, maxTrialExpressions = 16, 4096

// adopt applies the respellings that leave the pipeline equivalent and cost no operator its state.
// groups has the respellings of each operator. A set that fails is halved, first between operators.
// The search is breadth-first, so that one operator with many failures does not use up all trials.
func (r *respeller) adopt(groups [][]respelling) {
	if len(groups) == 0 {
		return
	}
	trials := max(minTrials, maxTrialExpressions/max(1, len(r.now.graph.expressionPaths)))
	sets := [][][]respelling{groups}
	for i := 0; i < trials && i < len(sets); i++ { // sets grows
		set, list := sets[i], slices.Concat(sets[i]...)
		if g := r.graph.recompile(list); g != nil && equivalent(r.graph, g) && r.keepsState(g) {
			r.graph = g
			continue
		}
		if len(set) == 1 {
			set = slices.Collect(slices.Chunk(list, 1))
		}
		if half := len(set) / 2; half > 0 {
			sets = append(sets, set[:half], set[half:])
		}
	}
}

func (r *respeller) keepsState(g *Graph) bool {
	list := compareTexts(r.before, r.now.withOperatorsOf(g), r.sameKeys)
	loses := func(t Transition) bool { return t.continues && !transitionTo(list, t.To).continues }
	return !slices.ContainsFunc(r.literal, loses) && sameKeyForms(r.now.graph, g, list)
}

// descriptions returns Does of the stored operators that o may stem from, and nil if o is unchanged.
func (r *respeller) descriptions(o *OperatorNode) (list []string) {
	if was := r.before.predecessor(o.Name, o.Previously); was != nil {
		list = []string{was.Does}
	} else { // an operator without state may be renamed without previously
		for _, was := range r.before.Operators {
			if r.now.operator(was.Name) == nil {
				list = append(list, was.Does)
			}
		}
	}
	if slices.Contains(list, o.Does) {
		return nil
	}
	return list
}

// durations returns the stored spellings of the durations of an operator with state.
func (r *respeller) durations(o *OperatorNode) (list []respelling) {
	if !o.Keyed {
		return nil
	}
	for _, a := range args.Scalars(o.spec.Args) {
		if _, err := duration.Parse(a.Text); err != nil {
			continue
		}
		same := func(piece string) bool { return sameDurations(piece, a.Text) }
		if text := spelling.Argument(a.Name, "", "").Find(r.descriptions(o), a.Text, same); text != a.Text {
			list = append(list, respelling{a.Path, text})
		}
	}
	return list
}

// arguments returns the stored spellings of the expressions of the verb of o.
func (r *respeller) arguments(o *OperatorNode) (list []respelling) {
	scalars, descriptions := args.Scalars(o.spec.Args), r.descriptions(o)
	find := func(part verb.Arg, scope *expression.Scope, p *expression.Program) {
		prefix, suffix, ok := args.Around(scalars, part)
		if !ok {
			return
		}
		text := spelling.Argument(part.Name, prefix, suffix).Find(descriptions, part.Text, meansSame(scope, p))
		if text != part.Text {
			list = append(list, respelling{part.Path, prefix + text + suffix})
		}
	}
	for _, e := range o.expressions {
		find(e.arg, o.scope, e.program)
	}
	if key := o.rightKey(); key != nil {
		find(verb.Arg{Items: o.spec.Args}.Get(o.Verb).Get(recordKey), key.scope, key.program)
	}
	return list
}

// keys returns the stored spelling of the key of o, if it has another. A blueprint has the key of an
// operator without state only in the keys of the operators downstream.
func (r *respeller) keys(o *OperatorNode) []respelling {
	if o.Key == nil {
		return nil
	}
	var descriptions []string
	reached := map[string]bool{}
	for _, is := range r.now.Operators { // in topological order
		downstream := slices.ContainsFunc(is.From, func(name string) bool { return reached[name] })
		reached[is.Name] = is.Name == o.Name || downstream && !o.Keyed
		was := r.before.predecessor(is.Name, is.Previously)
		if reached[is.Name] && was != nil && (was.Key != is.Key || was.KeyMeans != is.KeyMeans) {
			descriptions = append(descriptions, was.Key, was.KeyMeans)
		}
	}
	text := spelling.Key().Find(descriptions, o.spec.Key, meansSame(o.Key.scope, o.Key.program))
	if text == o.spec.Key {
		return nil
	}
	return []respelling{{o.keyPath(), text}}
}

func (o *OperatorNode) keyPath() string { return "operators." + o.Name + ".key" }

// meansSame returns a function that reports whether a text is another spelling of p.
func meansSame(scope *expression.Scope, p *expression.Program) func(string) bool {
	return func(text string) bool {
		if !scope.Resembles(p, text) {
			return false
		}
		other, err := scope.Scalar(text)
		return err == nil && other.Canonical() == p.Scalar().Canonical()
	}
}

// MatchInFlight returns a function for the destinations that the pipeline before has stored. That
// function returns the name in p, which differs if the key of the step is spelled in another way, and
// the result of MisreadsInFlight. The stored spellings are searched once for all destinations.
func (p *Plan) MatchInFlight(before *Blueprint) func(stored string) (name string, misreads bool) {
	respelled := p.spelledAs(before)
	return func(name string) (string, bool) {
		if _, ok := p.Destination(name); !ok && p.rules != nil {
			name = respellDestination(name, before, respelled(), p.rules.graph.Blueprint())
		}
		d, ok := p.Destination(name)
		return name, ok && p.misreadsInFlight(before, respelled, d)
	}
}

// spelledAs returns a function that computes Blueprint.spelledAs for the graph of p on first use.
func (p *Plan) spelledAs(before *Blueprint) func() *Blueprint {
	return sync.OnceValue(func() *Blueprint { return p.rules.graph.Blueprint().spelledAs(before, noSameKeys) })
}

// respellDestination gives a destination of before the key of now, if respelled has the stored key.
func respellDestination(name string, before, respelled, now *Blueprint) string {
	keyed := func(o *OperatorBlueprint) string { return stepPrefix + o.Name + " by " + keyPhrase(o.Key, o.KeyMeans) }
	for _, o := range respelled.Operators {
		if was := before.operator(o.Name); was != nil && keyed(was) == keyed(&o) && strings.Contains(name, keyed(was)) {
			return strings.Replace(name, keyed(was), keyed(now.operator(o.Name)), 1)
		}
	}
	return name
}

func noSameKeys(string) bool { return false }
