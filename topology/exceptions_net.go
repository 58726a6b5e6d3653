package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// A sink with net changes writes only the last row of each key in a checkpoint. Consumers of its
// topic should then never see half of an update, such as a debit without its credit. This file
// lists the parts of a pipeline that can break that promise.

// NetExceptions lists the places in g that can make a sink with net changes commit only a part of an
// update. The result is nil if g has no such sink. Exception.Kind is input_partitions, shared_topic,
// ttl, call or watermark, and the messages below explain each. The second argument, whether barriers
// are aligned, is ignored and remains only so that the published signature does not change.
func NetExceptions(g *Graph, _ bool) []Exception {
	inner := g.inner()
	var list exceptions
	feeds, netted := map[string]bool{}, netting.Decide(inner)

	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		if !netted.WritesNet(k) {
			continue
		}
		for _, name := range k.From {
			feeds[name] = true
		}

		list.addIf(true, "input_partitions", "sources",
			"A checkpoint may have read one partition further than another, and may end inside a producer's transaction.")
		list.addIf(netted.Nets(k) && inner.HasOtherWriters(k), "shared_topic", "sinks."+k.Name,
			"The topic has several inputs. If two of them change one key in a checkpoint, either may win.")
		list.addIf(netting.IsBehindTTL(inner, k), "ttl", "sinks."+k.Name,
			"In a backlog, rows wait up to 30 seconds for a TTL. The notice unsettled_written tells if that was too short.")
	}

	list.delays(inner, feeds)
	return list
}

// delays adds the steps that can keep a record beyond a barrier, because it waits for the watermark
// or for a retry. Its effects then reach a later transaction than the other effects of the same
// input. feeds has the inputs of the sinks with net changes. delays adds all streams upstream of
// those to it, and looks only at these.
func (e *exceptions) delays(g *dag.Graph, feeds map[string]bool) {
	const waits = "Records wait for the watermark, so their effects may reach different transactions."

	// An operator comes after its inputs in g.Operators, so one backward pass finds all of upstream.
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		if !feeds[o.Name] {
			continue
		}
		for _, name := range o.Inputs() {
			feeds[name] = true
		}

		path := "operators." + o.Name
		retries := o.Spec != nil && o.Spec.Arg("retry").Given()
		e.addIf(retries, "call", path,
			"An event that waits for the retry of its key may reach a later transaction than the record's other effects.")
		// Records wait in two places. An operator with state (Keyed) sorts an input that has event
		// time (Timed), unless it is set to "order: arrival" or no reader needs the order of time
		// (Immediate). The table that stores the operator's results (Rows) sorts their changes, unless
		// no reader needs those in the order of time (ImmediateRows).
		sorts := o.In.Timed && o.Keyed && !o.Compiled.Arrival && !o.Pace.Immediate
		e.addIf(sorts || o.Out.Timed && o.Rows != nil && !o.Pace.ImmediateRows, "watermark", path, waits)
	}

	// Of the sources, only a table with event time holds records back, while it sorts its changes.
	for i := range g.Sources {
		s := &g.Sources[i]
		e.addIf(feeds[s.Name] && s.Rows != nil && s.Shape.Timed && !s.RowsOnArrival(), "watermark", "sources."+s.Name, waits)
	}
}
