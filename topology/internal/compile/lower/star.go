package lower

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// In orders JOIN customers JOIN products, each join would normally store every order. A star stores
// each order only once. The orders are called the fact, and the right tables its dimensions. When
// the foreign key of an order changes, it sends a question to that join, which answers with the
// current row of its dimension. The table of results of the last join, called home, combines the
// order with the answers.
//
// If the two joins are called a and b, they have these steps. A map between the joins gets no step.
//
//	orders.rows -> a.in -+-> a.ask -> a.left -> (exchange) -> a -> (exchange) -+
//	                     +-> b.ask -> b.left -> (exchange) -> b -> (exchange) -+-> b.rows
//	                     +-> b.fact -------------------------------------------+
//
// Each dimension enters its join through the usual step, such as a.right. Package runtime/star
// explains the protocol.

// inStar is appended to Takes and Does of a star's steps with state. Checkpoints store in-flight
// records under Takes, so those of a star are never given to a join that runs outside one.
const inStar = " in a star"

// star adds the steps of all joins of a star. The steps of their inputs must have been added
// before.
func (p *planner) star(l *star.Layout) {
	fact := p.fact(p.graph.Operator(l.Joins[0].Name))
	var pieces []*stream
	for i := range l.Joins {
		pieces = append(pieces, p.dimension(l, i, fact))
	}

	last := p.graph.Operator(l.Last())
	// l.Versions tells home the new row of the fact, and which answers that row must wait for.
	pieces = append(pieces, p.append(fact, factStep(last.Name+".fact", "send the new row", l.Versions)))
	// mainRoute brings each piece to the subtask of its key, which is the key of the fact's row. The
	// last argument, ownChain, matters only for a single stream.
	home := *p.gather(last.Name+stepname.Rows, pieces, mainRoute, false)
	p.plan.Edges[len(p.plan.Edges)-1].Throttled = true // the newest edge is that of the versions
	home.shape = last.Out
	p.streams[last.Name] = p.results(last, &home)
	p.markStar(func(s *dag.StepSetup) { s.Star = l }) // the newest step is home, which p.results has added
}

// fact adds the step through which the left table of the first join enters the star. A backfill
// delivers its rows to this step. If a shortcut lets the first join skip some left rows, this step
// drops them.
func (p *planner) fact(first *dag.OperatorNode) *stream {
	p.owner = first.Owner()
	side := &first.Sides[verb.Left]
	s := *p.read(first.Name+".left", side.From[0], first.ReadsVersions(verb.Left))
	s.shape = side.Shape

	st := factStep(first.Name+".in", "take the changes", func() step.Func { return step.Keep{} })
	st.New = p.plan.Shortcuts().Skipping(first.Name, verb.Left, st.New)
	return p.append(&s, st)
}

// dimension adds the steps of the join with the index i, and returns the stream of its answers.
func (p *planner) dimension(l *star.Layout, i int, fact *stream) *stream {
	o := p.graph.Operator(l.Joins[i].Name)
	p.owner = o.Owner()
	left := &o.Sides[verb.Left]

	ask := factStep(o.Name+stepname.Ask, "take the changes of the foreign key", func() step.Func { return l.Ask(i) })
	ask.Entrance = true
	questions := p.append(fact, ask)
	questions.shape = left.Shape
	setAnswer := func(s *dag.StepSetup) { s.Answer = l.Answers(i) }
	side := dag.Configure(withoutRejects(o.BuildSide(verb.Left, left.From[0])), setAnswer)
	questions = p.append(questions, physical.Step{
		Name: o.Name + ".left", Role: dag.RoleSide, Does: "key " + left.Key.String() + " as the left input",
		New: p.setUp(side, dag.ValidateNone, &left.Shape),
	})
	// The questions now have the foreign key as their key, and so are no longer in its subtask.
	questions.route = unrouted

	// meet adds the step of the right side, the exchange, and last the verb, which markStar marks.
	first := len(p.plan.Steps)
	answers := p.meet(o, questions)
	p.markStar(setAnswer)
	for j := first; j < len(p.plan.Steps); j++ {
		st := &p.plan.Steps[j]
		st.Entrance = st.Role == dag.RoleSide
	}
	return answers
}

// withoutRejects makes each error of a step end the attempt, instead of applying on_error. If that
// dropped a question, the row of the fact would wait for its answer forever. Such an error is rare:
// computing a foreign key in a star fails only if the key exceeds 16 MiB.
func withoutRejects(build dag.Builder) dag.Builder {
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		ctx.Reject = func(_ *record.Record, cause error) error { return step.Fatal(cause) }
		return build(ctx)
	}
}

// factStep returns a step without state that prepares the changes of the fact.
func factStep(name, does string, build func() step.Func) physical.Step {
	return physical.Step{
		Name: name, Role: dag.RoleInput, Does: does,
		New: func(ctx dag.OperatorContext) (verb.Operator, error) { return step.NewEach(build(), ctx.Reject), nil },
	}
}

// markStar makes the newest step a part of a star.
func (p *planner) markStar(set func(*dag.StepSetup)) {
	st := &p.plan.Steps[len(p.plan.Steps)-1]
	st.Takes += inStar
	st.Does += "," + inStar
	st.New = dag.Configure(st.New, set)
}
