package check

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/verb"
)

// A TTL frees the state of one operator. The table of its results, and the readers of that table,
// would still keep the rows forever. With final: true, the operator sends a last change for each
// expired row, which tells them to forget the row and to keep its effect. This file refuses readers
// that would misread that change, and warns of state that still grows.
//
// ../doc.go defines "final row".

// requireTablesForFinalRows reports an operator with final: true whose results are read as a stream.
// The reader of a stream would mistake the changes that make rows final for new records.
func (c *compilation) requireTablesForFinalRows() {
	if len(c.faults) > 0 {
		return
	}

	refuse := func(reader string, streams []string) {
		for _, name := range streams {
			if shape := c.streams[name]; shape.Final && !shape.Table {
				c.fault("operators."+name, "only the rows of a table can be final, and %s reads a stream; "+
					"set table: true here, or in a map that follows directly", reader)
			}
		}
	}
	for i := range c.graph.Operators {
		// A map with table: true may read such a stream, because its stage Rows makes it a table.
		if o := &c.graph.Operators[i]; o.Op != dag.Project || o.Rows == nil {
			refuse(o.Name, o.Inputs())
		}
	}
	for i := range c.graph.Sinks {
		refuse(c.graph.Sinks[i].Name, c.graph.Sinks[i].From)
	}
}

// continuesWithoutFinalRows reports whether a binary that knows no final rows can continue from the
// stored table of o. That holds for the pairs of a regular join, and for the results of last_row.
// Their description in the checkpoint then omits the flag Final, which would make that binary
// refuse the checkpoint after a rollback; see stages.go.
func continuesWithoutFinalRows(o *dag.OperatorNode) bool {
	return o.Rows.State.Pairs || o.Compiled.Traits.LatestWins
}

// describeResults describes the verb without the options that only tell when rows become final. The
// text goes into the meaning of keys downstream, which another TTL must not change.
func (v *verbCompilation) describeResults() string {
	plain := *v
	if v.node.Compiled.MakesFinal {
		timing := func(a verb.Arg) bool { return slices.Contains([]string{"ttl", "final", "final_at", "order"}, a.Name) }
		plain.args.Items = slices.DeleteFunc(slices.Clone(v.args.Items), timing)
	}
	return plain.describe()
}

// valueKeeper is a verb.State that names its aggregate functions, such as COUNT(DISTINCT x), that
// must remember the value of an input row even after that row has become final.
type valueKeeper interface{ KeepsAllValues() (functions []string) }

// forgetter is a verb.State that tells whether rows expire from its table.
type forgetter interface{ Forgets() bool }

// warnOfUnboundedState warns of three kinds of state that grow despite a TTL. A function such as
// COUNT(DISTINCT x) keeps the values of final rows. The table of an operator without final: true
// keeps its expired keys. So does a reader of a join without final: true.
func (c *compilation) warnOfUnboundedState() {
	for i := range c.graph.Operators {
		o := &c.graph.Operators[i]
		warn := func(message string, values ...any) {
			warning := written.Fault{Path: "operators." + o.Name, Message: fmt.Sprintf(message, values...)}
			c.graph.Warnings = append(c.graph.Warnings, warning)
		}

		if state, ok := o.Compiled.State.(valueKeeper); ok && o.In.Final {
			for _, function := range state.KeepsAllValues() {
				warn("%s keeps each different value until its group expires, so a group that never rests grows; "+
					"add a period such as the day to its key; in SQL, this concerns DISTINCT, PERCENTILE and ARRAY_AGG", function)
			}
		}

		if o.Rows != nil && !o.Compiled.MakesFinal && o.Spec.Arg("ttl").Given() {
			warn("its table keeps the rows of expired keys forever; final: true removes them")
		}
		if join := c.silentJoinBefore(o); join != "" {
			warn("it keeps the expired rows of %s forever; give that join final: true", join)
		}
	}
}

// silentJoinBefore returns the name of a join whose table o reads, and whose rows expire without
// final: true. o never learns of that expiry, and keeps their state. The result is "" if there is
// no such join, if o has no state, or if o is a join itself.
func (c *compilation) silentJoinBefore(o *dag.OperatorNode) string {
	if !o.Keyed || o.Sides != nil {
		return ""
	}

	// Stores names the stages that store the input tables of o, such as matched.rows.
	for _, name := range c.graph.Merged(o.From).Stores {
		maker := c.graph.Operator(stepname.Owner(name))
		if maker == nil || maker.Compiled.MakesFinal {
			continue
		}
		if state, ok := maker.Compiled.State.(forgetter); ok && state.Forgets() {
			return maker.Name
		}
	}
	return ""
}
