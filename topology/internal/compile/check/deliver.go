package check

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

const defaultDeliverBatch, maxDeliverBatch = 500, 10_000

// delivery compiles the key deliver of a sink whose inputs are compiled. It returns nil without one.
func (c *compilation) delivery(path string, given verb.Arg, sink *dag.SinkNode) *dag.Delivery {
	if !given.Given() {
		return nil
	}
	given.Path = path + ".deliver"
	once := verbCompilation{compilation: c, firstFault: len(c.faults)}
	compiler := &verb.Compiler{Errorf: once.errorf}
	given = args.Check(compiler.Errorf, given, dag.DeliverProperty().Keys)
	d := &dag.Delivery{Endpoint: endpoint.Parse(compiler, given), Batch: defaultDeliverBatch}
	if batch := given.Get("batch"); batch.Given() {
		d.Batch = int(compiler.Int(batch, 1, maxDeliverBatch))
	}
	for _, in := range sink.Inputs {
		if d.Format = in.Format; d.Format != sink.Inputs[0].Format {
			compiler.Errorf(given, "the sink writes values of several formats (%s), expected one: set the sink's format", sink.FormatName())
		}
	}
	if sink.Encoding.HasSchema() {
		compiler.Errorf(given, "Weir does not deliver records with schemas; move deliver to a second sink with format: json")
	}
	c.checkOnlyReader(compiler, given, sink)
	return d
}

// checkOnlyReader reports an error if an earlier sink reads the topic of sink back.
func (c *compilation) checkOnlyReader(compiler *verb.Compiler, given verb.Arg, sink *dag.SinkNode) {
	for _, other := range c.graph.ReadingBack() {
		if other.Topic == sink.Topic {
			compiler.Errorf(given, "sink %s already delivers all records of %s, expected another topic", other.Name, sink.Topic)
		}
	}
}
