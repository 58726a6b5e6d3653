// Package rewrite holds the rules that make a graph cheaper. No rule changes a result, the
// name of a step or a stored format, so the instances of a job need not agree on the rules. A pruned
// record keeps its format, and only lacks values that the pipeline does not read.
//
// A rule only sets marks (dag.Marks), which tell package lower how to build a step. The main steps
// of an operator are its key change, its stage Order, which sorts the input by time, its verb, and
// its stage Rows, which stores the results as a table. Only the verb is always there. A side is the
// left or the right input of a join, and other verbs have only the left one.
package rewrite

import "github.com/weirstream/weir/topology/internal/compile/dag"

// Options are the settings of the section optimizer.
type Options struct {
	// NoRules turns all rules off.
	NoRules bool
	// PruneState lets buffers and joins store only the columns that are read.
	PruneState bool
	// PruneTables extends that to the rows of tables. It needs PruneState. No rule of this package
	// reads it; package shortcut does.
	PruneTables bool
}

// rule is one optimization. apply marks steps of a graph. It reports each marked step to the
// callback did, with a text for weir plan.
type rule struct {
	name  string
	apply func(g *dag.Graph, did func(step, what string))
}

// rules lists the rules in the order in which they run. Their names appear in weir plan.
var rules = []rule{
	{"skip_sort", skipSort},
	{"prune_exchange", pruneExchange},
	{"prune_state", pruneState},
}

// Apply sets g.Marks, which tell package lower how to build each step, and g.Explanation, which
// weir plan prints. It runs each rule once, unless o.NoRules is set.
func Apply(g *dag.Graph, o Options) {
	g.Marks = map[string]dag.Marks{}
	g.Explanation = dag.Explanation{Streams: explain(g), Rules: []dag.Note{}, RulesOff: o.NoRules}
	// Checkpoints must list the columns that the stored records are sure to have. That is needed even
	// with NoRules, because an earlier attempt may have pruned the state.
	if o.PruneState {
		declareStored(g)
	}
	if o.NoRules {
		return
	}

	// lendStamps lets steps reuse the memory of their records' stamps (record.Stamp). It applies to
	// most steps, so it is not in rules, and weir plan does not list it.
	lendStamps(g)
	for _, r := range rules {
		r.apply(g, func(step, what string) {
			g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{Rule: r.name, Node: step, Did: what})
		})
	}
}

// mark changes the marks of a step.
func mark(g *dag.Graph, step string, change func(*dag.Marks)) {
	marks := g.Marks[step]
	change(&marks)
	g.Marks[step] = marks
}

// skipSort marks the steps that would sort an input which is in order already. Their records then
// bypass the queue. In the example, the operator "first" has sorted the orders, and "total" keeps
// their key.
//
// Example of skip_sort:
//
//	sources: {orders: {topic: orders, format: json, time: {from: at, disorder: 5s}}}
//	operators:
//	  first: {from: orders, key: shop, deduplicate: {within: 1h}}
//	  total: {from: first, key: key, aggregate: {n: count()}}
//	sinks: {out: {from: total, topic: out}}
//
// Before:
//
//	first <- orders
//	    sorts by time
//	total.order <- first
//	    sorts by time
//	total <- total.order
//
// After:
//
//	first <- orders
//	    sorts by time
//	total.order <- first
//	total <- total.order
func skipSort(g *dag.Graph, did func(step, what string)) {
	skip := func(step, before string) {
		mark(g, step, func(m *dag.Marks) { m.Presorted = true })
		did(step, "does not sort, because "+before+" is in order")
	}

	for i := range g.Operators {
		o := &g.Operators[i]
		before := lastStep(g, o.From[0])
		// The stage Order, the verb and the stage Rows can each sort. In is true if the input of that
		// step is in order.
		if o.Ordering.Order.Sorts {
			order := o.Name + o.Order.Suffix
			if o.Ordering.Order.In {
				skip(order, before)
			}
			before = order
		}
		if o.Ordering.Verb.Sorts && o.Ordering.Verb.In {
			skip(o.Name, before)
		}
		if o.Ordering.Rows.Sorts && o.Ordering.Rows.In {
			skip(o.Name+o.Rows.Suffix, o.Name)
		}
	}
}
