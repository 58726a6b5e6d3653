package rewrite

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// This file makes the section "streams" of weir plan, and changes nothing in the graph. It lists
// sources, verbs, unions, key changes, and the stages Order and Rows, but no sinks. Each has its
// key, its order, and the place where each column was first computed:
//
//	total.key = key_by(orders): stream by shop, no event time
//	  json: shop string (orders.shop)

// results is what later lines of an explanation need to know about the results of a step.
type results struct {
	// step names the step, and table is true if its results are a table.
	step  string
	table bool
	// origin names the step that first had the values of a field, and its name there, as in bids.price.
	origin func(field string) string
}

// madeBy returns the results of a step that is the origin of all its fields.
func madeBy(step string) results {
	return results{step: step, origin: func(field string) string { return step + "." + field }}
}

// through returns r downstream of a step that passes the values on.
func (r results) through(step string) results {
	r.step = step
	return r
}

// explainer lists the steps of a graph that change the values, the key or the order of a stream.
type explainer struct {
	graph *dag.Graph
	lines []dag.ExplainedStream
	// streams has the results of the last step of each source and operator. verbs has those of each
	// verb, before its stage Rows.
	streams, verbs map[string]results
}

// explain returns the lines for all sources and operators, in the order of the graph.
func explain(g *dag.Graph) []dag.ExplainedStream {
	e := explainer{graph: g, streams: map[string]results{}, verbs: map[string]results{}}
	for i := range g.Sources {
		e.source(&g.Sources[i])
	}
	for i := range g.Operators {
		e.operator(&g.Operators[i])
	}
	return e.lines
}

// add appends the line of one step, and returns out. op is the operation that the line shows, and
// shape describes the results. ordered is true if they are in the order of time. from has the
// inputs of the step.
func (e *explainer) add(op string, out results, shape *format.Shape, ordered bool, from ...results) results {
	line := dag.ExplainedStream{
		Name: out.step, Op: op, Format: shape.Format.String(),
		Key: shape.KeyedBy(), Timed: shape.Timed, Ordered: ordered, Table: out.table,
	}
	for _, in := range from {
		line.From = append(line.From, in.step)
	}
	for _, c := range shape.Fields.Columns {
		// The type combines what the compiler has inferred for the column with how it is stored.
		t := scalar.Name(scalar.Stored(scalar.At(shape.Types.Value, c.Name), c.Type))
		line.Columns = append(line.Columns, dag.ExplainedColumn{Name: c.Name, Type: t, Origin: out.origin(c.Name)})
	}

	e.lines = append(e.lines, line)
	return out
}

// source adds the lines of a source and of its stage Rows, if it has one.
func (e *explainer) source(s *dag.SourceNode) {
	out := madeBy(s.Name)
	// A file is a table from the start. A topic becomes one in the stage Rows.
	out.table = s.File != nil
	e.add("scan", out, &s.Shape, false)
	e.streams[s.Name] = e.rows(s.Rows, out, s.Ordering.Rows.Out)
}

// rows adds the stage that stores a table, unless it is nil.
func (e *explainer) rows(stage *dag.StageNode, in results, ordered bool) results {
	if stage == nil {
		return in
	}

	out := in.through(in.step + stage.Suffix)
	out.table = true
	return e.add("materialize", out, &stage.In, ordered, in)
}

// operator adds the lines of o: the steps before its verb, the verb, and the steps after it.
func (e *explainer) operator(o *dag.OperatorNode) {
	var inputs []results
	for side := range o.InputsBySide() {
		inputs = append(inputs, e.input(o, side))
	}
	e.verbs[o.Name] = e.add(string(o.Op), resultsOfVerb(o, inputs), &o.Out, o.Ordering.Verb.Out, inputs...)

	out := e.rows(o.Rows, e.verbs[o.Name], o.Ordering.Rows.Out)
	// The readers get the changes of the table as a stream.
	if o.Unpacks {
		changes := results{step: lastStep(e.graph, o.Name), origin: out.origin}
		out = e.add("changes", changes, &o.Out, o.Ordering.Rows.Out, out)
	}
	e.streams[o.Name] = out
}

// input adds the steps between one side of o and its verb.
func (e *explainer) input(o *dag.OperatorNode, side int) results {
	// The compiler adds a node for each named output (branch) of a verb. It reads that verb
	// directly.
	if o.Branch {
		return e.verbs[o.From[0]]
	}

	in := e.union(o.Name+".from", o.InputsBySide()[side])
	if step := o.KeyStep(side); step != "" {
		shape := *o.VerbInput(side)
		if key := o.KeyOf(side); key != nil {
			shape.By = []string{key.String()}
		}
		in = e.add("key_by", in.through(step), &shape, false, in)
	}
	if o.Order != nil {
		in = e.add("order", in.through(o.Name+o.Order.Suffix), &o.Order.In, o.Ordering.Order.Out, in)
	}
	return in
}

// union adds a line that merges streams. A single stream needs none.
func (e *explainer) union(step string, streams []string) results {
	var inputs []results
	for _, name := range streams {
		inputs = append(inputs, e.streams[name])
	}
	if len(inputs) == 1 {
		return inputs[0]
	}

	shape := e.graph.ShapeOf(streams)
	out := madeBy(step)
	out.table = shape.Table
	return e.add("union", out, shape, false, inputs...)
}

// resultsOfVerb returns the results of the verb of o, in which a copied column keeps its origin.
func resultsOfVerb(o *dag.OperatorNode, inputs []results) results {
	others := madeBy(o.Name)
	if o.Compiled.PassesValues && len(inputs) == 1 {
		others = inputs[0]
	}

	copies := o.Copies()
	origin := func(field string) string {
		if from, ok := copies[field]; ok {
			return inputs[from.Input].origin(from.Name)
		}
		return others.origin(field)
	}
	// The results are a table here only if the verb runs on each row of one, as a filter does. For
	// any other verb, the line of the stage Rows shows the table.
	return results{step: o.Name, table: o.PassesTombstones() && inputs[0].table, origin: origin}
}

// lastStep returns the name that an explanation gives to the last step of a source or an operator.
func lastStep(g *dag.Graph, stream string) string {
	if o := g.Operator(stream); o != nil && o.Unpacks {
		return stream + ".changes"
	}
	if rows := g.RowsOf(stream); rows != nil {
		return stream + rows.Suffix
	}
	return stream
}
