package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
)

// NetExceptions lists where a transaction of a sink with net changes can hold a part of an
// update. aligned is false if the settings let a barrier overtake records. The result is nil if g has
// no such sink. The kinds are input_partitions, unaligned, shared_topic, call and watermark.
func NetExceptions(g *Graph, aligned bool) []Exception {
	inner := g.inner()
	var list exceptions
	feeds, netted := map[string]bool{}, netting.Decide(inner)

	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		if !netted.Nets(k) {
			continue
		}
		for _, name := range k.From {
			feeds[name] = true
		}

		list.addIf(true, "input_partitions", "sources",
			"A checkpoint may have read one partition further than another, and may end inside a producer's transaction.")
		list.addIf(!aligned || g.AlignmentTimeout(0) > 0, "unaligned", "checkpoint.alignment",
			"A barrier may overtake some effects of a record, which then reach the next transaction.")
		list.addIf(inner.HasOtherWriters(k), "shared_topic", "sinks."+k.Name,
			"The topic has several inputs. If two of them change one key in a checkpoint, either may win.")
	}

	list.delays(inner, feeds)
	return list
}

// delays adds the steps that can keep a record beyond a barrier, at the streams in feeds or before them.
func (e *exceptions) delays(g *dag.Graph, feeds map[string]bool) {
	const waits = "Records wait for the watermark, so their effects may reach different transactions."

	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		if !feeds[o.Name] {
			continue
		}
		for _, name := range o.Inputs() {
			feeds[name] = true
		}

		path := "operators." + o.Name
		e.addIf(o.Compiled.Async, "call", path, "A reply may reach a later transaction than the record's other effects.")
		sorts := o.In.Timed && o.Keyed && !o.Compiled.Arrival && !o.Pace.Immediate
		e.addIf(sorts || o.Out.Timed && o.Rows != nil && !o.Pace.ImmediateRows, "watermark", path, waits)
	}

	for i := range g.Sources {
		s := &g.Sources[i]
		e.addIf(feeds[s.Name] && s.Rows != nil && s.Shape.Timed && !s.RowsOnArrival(), "watermark", "sources."+s.Name, waits)
	}
}
