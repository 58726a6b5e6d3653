package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// An operator with filter: true and order: event_time only sorts. If it feeds one sink, this
// rewrite moves the sink's encoding in front of the sort:
//
//	as written:  orders -> sort -> encode -> topic
//	compiled:    orders -> encode -> sort -> topic
//
// A sort nearly always holds waiting records. Without the rewrite, an edit that adds a column would
// find waiting rows that lack it, and that the new sink cannot encode. Records that are already
// encoded need no conversion. lower/sink_sorted.go lays the steps out.

// encodeBeforeSorting marks each operator that only sorts for a sink, so that it holds encoded
// records. The mark is Order.State.Encoded. The sink must be the operator's only reader, because
// any other would need the rows. It must also have no other input, no key and no topic_from (Route),
// because lower/sink_sorted.go plans only one input and one topic, and no change of the key.
func encodeBeforeSorting(g *dag.Graph) {
	for i := range g.Sinks {
		k := &g.Sinks[i]
		o, in := g.Operator(k.From[0]), &k.Inputs[0]
		if len(k.From) > 1 || k.Route != nil || in.Key != nil || o == nil || !onlySorts(g, o) || hasOtherReader(g, k) {
			continue
		}

		// Build the stage Order again, for values that are plain bytes without columns.
		stored := o.Order.In
		stored.Format, stored.Fields = format.Raw, row.Schema{}
		o.Order = dag.OrderStage(stored, o.Order.Arrival)

		// Checkpoints note how the waiting records are encoded, and where they go. A later edit may
		// change or remove the sink. Omission.Written leaves out the fields that the sink omits.
		values := keyed.ValuesOf(new(in.Omission.Written(in.Shape)))
		o.Order.State.Encoded = fmt.Sprintf("%s as %s, key format %q", values, k.FormatName(), k.Encoding.KeyFormat)
		o.Order.State.Destination, o.Order.State.DeliveredTable = dag.DescribeDestination(k)
	}
}

// onlySorts reports whether o passes on all records of one stream as they are, in the order of time.
//
// It is false if o has any further task, such as dropping columns or validating JSON.
func onlySorts(g *dag.Graph, o *dag.OperatorNode) bool {
	// o must have the stage Order, keep its keys, and read a single stream that is no table. It
	// must neither make a table (Rows), nor run twice for readers that need different orders
	// (Copied).
	if o.Order == nil || o.Key != nil || len(o.From) > 1 || o.In.Table || o.Rows != nil || o.Pace.Copied {
		return false
	}
	// Stored is set if the optimizer lets the stage Order drop columns. PassesAll is true for a
	// filter that drops nothing.
	prunes := g.Marks[o.Name+o.Order.Suffix].Stored != nil
	return !prunes && o.VerbValidation == dag.ValidateNone && steps.Of(g, o).PassesAll()
}

// hasOtherReader reports whether an operator or another sink also reads the first input of k.
func hasOtherReader(g *dag.Graph, k *dag.SinkNode) bool {
	reads := func(o dag.OperatorNode) bool { return slices.Contains(o.Inputs(), k.From[0]) }
	writes := func(s dag.SinkNode) bool { return s.Name != k.Name && slices.Contains(s.From, k.From[0]) }
	return slices.ContainsFunc(g.Operators, reads) || slices.ContainsFunc(g.Sinks, writes)
}
