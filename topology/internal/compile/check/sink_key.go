package check

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// checkTableKey checks the key of the last input of a sink, which is called from, if that is a table.
func (c *compilation) checkTableKey(path, from string, sink *dag.SinkNode) {
	in := &sink.Inputs[len(sink.Inputs)-1]
	switch {
	case !in.Shape.Table:
	case sink.Encoding.OmitsKey:
		c.fault(path+".omit_key", "the sink writes a table, whose rows need their keys; %s", asStream)
	case in.Key != nil:
		c.requireDistinctKeys(path+".key", from, in.Key)
	}
}

// requireDistinctKeys checks that each row of the table from, and its tombstone, gets a key of its own.
func (c *compilation) requireDistinctKeys(path, from string, key *dag.KeyChange) {
	isOther := func(name string) bool { return name != dag.RecordKey }
	if slices.ContainsFunc(key.Program.Names(), isOther) || expression.Lint(key.Program.Written()).Clock {
		c.fault(path, "the sink writes a table, whose tombstones would not get the new key; %s", asStream)
		return
	}

	switch keycover.Judge(key.Program, keycover.LayoutOf(c.graph, from)) {
	case keycover.Merges:
		c.fault(path, "the sink writes a table, and this key can be equal for different rows, so that a delete "+
			"removes a live row; keep every part of the key unchanged, aggregate by the new key, or, %s", asStream)
	case keycover.Unknown:
		c.graph.Warnings = append(c.graph.Warnings, written.Fault{
			Path: path,
			Message: "the parts of the keys of " + from + " are not declared; if this key leaves one out or " +
				"rounds it, a delete removes other rows too; give the source key_type or primary_key",
		})
	}
}
