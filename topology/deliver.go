package topology

import (
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/args"
	"github.com/weirstream/weir/topology/internal/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

const defaultDeliverBatch, maxDeliverBatch = 500, 10_000

// DeliverProperty describes the key deliver of a sink. SinkSpec.Deliver holds its value.
func DeliverProperty() verb.Property {
	return verb.Property{
		Name: "deliver", Form: verb.Section,
		Doc: "Posts each committed record of the topic to a service, at least once and in order per partition.",
		Keys: append(endpoint.Properties(),
			verb.Property{Name: "batch", Doc: "Most records in one call, from 1 to 10000; 500 by default."}),
	}
}

// Delivery tells where the records of a sink's topic are posted.
type Delivery struct {
	Endpoint service.Endpoint
	// Batch is the greatest number of records in one call.
	Batch int
	// Format is that of the values in the topic.
	Format format.Format
}

// Delivering returns the sinks that deliver. No two of them have the same topic.
func (g *Graph) Delivering() (sinks []*SinkNode) {
	for i := range g.Sinks {
		if g.Sinks[i].Deliver != nil {
			sinks = append(sinks, &g.Sinks[i])
		}
	}
	return sinks
}

// delivery compiles the key deliver of a sink whose inputs are compiled. It returns nil without one.
func (c *compilation) delivery(path string, given verb.Arg, sink *SinkNode) *Delivery {
	if !given.Given() {
		return nil
	}
	given.Path = path + ".deliver"
	once := verbCompilation{compilation: c, firstFault: len(c.faults)}
	compiler := &verb.Compiler{Errorf: once.errorf}
	given = args.Check(compiler.Errorf, given, DeliverProperty().Keys)
	d := &Delivery{Endpoint: endpoint.Parse(compiler, given), Batch: defaultDeliverBatch}
	if batch := given.Get("batch"); batch.Given() {
		d.Batch = int(compiler.Int(batch, 1, maxDeliverBatch))
	}
	for _, in := range sink.Inputs {
		if d.Format = in.Format; d.Format != sink.Inputs[0].Format {
			compiler.Errorf(given, "the sink writes values of several formats (%s), expected one: set the sink's format", sink.format())
		}
	}
	if sink.encoding.HasSchema() {
		compiler.Errorf(given, "Weir does not deliver records with schemas; move deliver to a second sink with format: json")
	}
	for _, other := range c.graph.Delivering() {
		if other.Topic == sink.Topic {
			compiler.Errorf(given, "sink %s already delivers all records of %s, expected another topic", other.Name, sink.Topic)
		}
	}
	return d
}
