package lower

import (
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// A step with state either sorts its input by time, which delays each result until the watermark
// has passed, or takes records on arrival. Package dag has chosen that for each operator (its
// Pace), and this file applies the choice to the steps.
//
// One table can have readers of both kinds. A sink may want each new count at once, while a join as
// of a time needs the counts in the order of time. The operator total is then planned twice: once
// on arrival for the sink, and once sorted for the join. The second set of steps is the sorted
// copy, whose names end with stepname.Sorted; see dag/sorted_copy.go.
//
// ../doc.go defines "sorted copy".

// operatorAndCopy adds the steps of o, and those of its sorted copy if it has one. The optimizer
// may have found that o, a top-N, need not run. It is then bypassed; see shortcuts.go.
func (p *planner) operatorAndCopy(o *dag.OperatorNode) {
	add := func(node *dag.OperatorNode) {
		// While the node is planned, it reads the sorted copies of these inputs, not the originals.
		p.sortedInputs = node.SortedInputs()
		if p.plan.Shortcuts().Bypass(node.Name) {
			p.bypass(node)
		} else {
			p.operator(node)
		}
		p.sortedInputs = nil
	}

	p.withCopy(o.Name, func() { add(o) }, func() { add(p.graph.SortedCopy(o)) })
}

// withCopy plans a source or an operator, and its sorted copy if it has one. A record that fails in
// both should be reported once, so the copy drops it silently, and only the original reports it. The
// flag leftToCopy marks the steps of the copy that do so. From the first step at which the two may
// fail on different records, the copy reports its own. They may differ from the start
// (CopyHasOtherRows) if an operator upstream has state and is copied too, because its intermediate
// rows depend on the order of its input.
func (p *planner) withCopy(owner string, addOriginal, addCopy func()) {
	addOriginal()
	if !p.graph.Stream(owner).Pace.Copied {
		return
	}

	start := len(p.rejects)
	p.sortedCopy(owner, addCopy)

	differs := p.graph.CopyHasOtherRows(owner)
	for i := start; i < len(p.rejects); i++ {
		st := &p.plan.Steps[p.rejects[i].step]
		differs = differs || st.Keyed && st.Role == dag.RoleVerb // a sum may overflow in only one order
		p.rejects[i].leftToCopy = !differs
	}
}

// sortedCopy calls add, which plans an owner a second time, and renames all that it has added. add
// overwrites the owner's entries in p.streams, so those move to the copy's name, and the originals
// are put back. An owner can have a second entry, forJoins(owner), with the results that only joins
// get; see excused.go.
func (p *planner) sortedCopy(owner string, add func()) {
	steps, chains, edges := len(p.plan.Steps), len(p.plan.Chains), len(p.plan.Edges)
	originals := map[string]*stream{owner: p.streams[owner], forJoins(owner): p.streams[forJoins(owner)]}
	add()

	for name, original := range originals {
		p.streams[name+stepname.Sorted] = p.streams[name]
		p.streams[name] = original
	}
	for i := steps; i < len(p.plan.Steps); i++ {
		p.plan.Steps[i].Name += stepname.Sorted
	}
	for i := chains; i < len(p.plan.Chains); i++ {
		p.plan.Chains[i].Name += stepname.Sorted
	}
	for i := edges; i < len(p.plan.Edges); i++ {
		p.plan.Edges[i].Name += stepname.Sorted
	}
}

// applyPace tells each keyed step whether it sorts its input, and whether it needs the watermark.
func (p *planner) applyPace() {
	for i := range p.plan.Steps {
		st := &p.plan.Steps[i]
		isCopy := strings.HasSuffix(st.Name, stepname.Sorted)

		switch {
		case !st.Keyed:
		case st.Owner.Kind == dag.SourceOwner:
			s := p.graph.Source(st.Owner.Name)
			takeOnArrival(st, s.Time != nil, s.Pace.ImmediateRows && !isCopy)
		case isCopy && st.Owner.Kind == dag.OperatorOwner:
			paceOperatorStep(st, p.graph.SortedCopy(p.graph.Operator(st.Owner.Name)))
		case st.Owner.Kind == dag.OperatorOwner:
			paceOperatorStep(st, p.graph.Operator(st.Owner.Name))
		}
	}
}

// paceOperatorStep tells one keyed step of o whether it may skip the sort. Three steps of an
// operator can sort, and each has its own decision: the verb itself, the stage Rows, which stores
// the results as a table, and the stage Merge, which unites the results of a foreign-key join.
//
// A verb has the choice only if it accepts any order. If a separate stage Order sorts its input,
// the verb needs no setting. An operator that ignores watermarks is marked as passive. Sources
// whose records meet only in passive steps need not wait for each other's watermarks.
func paceOperatorStep(st *physical.Step, o *dag.OperatorNode) {
	st.SetPassive(o.IgnoresWatermarks())

	switch {
	case st.Role == dag.RoleRows:
		takeOnArrival(st, o.Out.Timed, o.Pace.ImmediateRows)
	case st.Role == dag.RoleMerge:
		takeOnArrival(st, o.In.Timed, o.MergesOnArrival())
	case st.Role == dag.RoleVerb && o.AnyOrder() && o.Order == nil:
		takeOnArrival(st, o.In.Timed, o.Pace.Immediate)
	}
}

// takeOnArrival makes a step process records without waiting, if it is immediate or has no event
// time. An immediate step also says so in the descriptions of its work (Does) and its input
// (Takes). Checkpoints store in-flight records under Takes. Those of an immediate step are in arrival
// order, and the mark keeps a restore from giving them to a step that sorts.
func takeOnArrival(st *physical.Step, timed, immediate bool) {
	if immediate {
		st.Does += dag.OnArrivalSuffix
		st.Takes += physical.UnsortedMark
	}
	if immediate || !timed {
		st.New = dag.Configure(st.New, func(s *dag.StepSetup) { s.Immediate = true })
	}
}
