package dlq

import (
	"slices"

	"github.com/weirstream/weir/topology"
)

// many stands for any number of copies above one.
const many = 2

// walk follows one input record through a plan, as if every filter let it pass. It finds out
// whether the record may have had a lasting effect, which a redrive would repeat: a change of
// state, a call to a service, or an output record. A node is a step, an edge or an output of the
// plan.
type walk struct {
	*flow
	// failed has the nodes that rejected the record. The value is true if the node then had no
	// effect and no result.
	failed map[topology.Target]bool
	// closed are the nodes that the record does not enter.
	closed []topology.Target

	// copies is how many results of the record may arrive at each node: 0, 1 or many.
	copies map[topology.Target]int
	// changed is true for the nodes at which a result may differ from the record.
	changed map[topology.Target]bool
	// effect describes the first lasting effect that was found.
	effect string
}

func (f *flow) newWalk(failed map[topology.Target]bool, closed []topology.Target) *walk {
	return &walk{
		flow: f, failed: failed, closed: closed, copies: map[topology.Target]int{}, changed: map[topology.Target]bool{},
	}
}

func (f *flow) walk(topic string, failed map[topology.Target]bool, closed []topology.Target) *walk {
	w := f.newWalk(failed, closed)
	for _, s := range f.plan.Sources {
		if s.Topic == topic {
			w.send(s.Out, 1, false)
		}
	}
	return w
}

// send adds n copies at each target. A node is visited again only if its entry in copies or changed
// changes. That happens at most three times: at the first copy, at the second, and when changed
// becomes true.
func (w *walk) send(targets []topology.Target, n int, changed bool) {
	for _, t := range targets {
		before, wasChanged := w.copies[t], w.changed[t]
		if slices.Contains(w.closed, t) {
			continue
		}
		w.copies[t], w.changed[t] = min(before+n, many), wasChanged || changed
		// Go on only if something is new at t, and a copy leaves it. The following nodes have the
		// earlier copies already, so they get only the difference.
		if (w.copies[t] != before || w.changed[t] != wasChanged) && w.passing(t, w.copies[t]) > 0 {
			w.pass(t, w.passing(t, w.copies[t])-w.passing(t, before))
		}
	}
}

// passing returns how many copies of the record leave node t, given how many arrive. If a single
// copy arrives and t has rejected it without a trace, none leaves. If many arrive, the dead letter
// stands for only one of them, so the others may have passed.
func (w *walk) passing(t topology.Target, arriving int) int {
	switch {
	case arriving == 0, arriving == 1 && w.failed[t]:
		return 0
	case t.Kind == topology.ToStep && w.traits[t.Index].expands:
		return many
	}
	return arriving
}

// pass notes the lasting effect that a record has at node t, if there is one, and sends n more
// copies to the nodes that follow.
func (w *walk) pass(t topology.Target, n int) {
	switch t.Kind {
	case topology.ToEdge:
		w.send(w.plan.Edges[t.Index].Out, n, w.changed[t])
	case topology.ToOutput:
		w.note("topic " + w.plan.Outputs[t.Index].Topic + " may already have a result of the record")
	case topology.ToStep:
		step, traits := &w.plan.Steps[t.Index], w.traits[t.Index]
		if traits.remembers && step.Async {
			w.note("the service of " + w.subject(step.Name) +
				" may already have processed the record, and would get it with a new ID")
		} else if traits.remembers {
			w.note(w.subject(step.Name) + " may already have the record in its state")
		}
		w.send(step.Out, n, w.changed[t] || !traits.preserves)
	}
}

func (w *walk) note(effect string) {
	if w.effect == "" {
		w.effect = effect
	}
}
