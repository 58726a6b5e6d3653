package check

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// When a row of a table changes, a reader takes back the effect of the old row, and adds that of
// the new one. So it usually evaluates its expressions on the old row a second time, and must get
// the same result. With filter: now() < expires, it might not, and a count downstream of the filter would
// drift. This file makes a source a table, and refuses such uses of tables.
//
// ../doc.go defines "due time".

// asStream is the fix that errors suggest for an unsupported use of a table: to read it as a
// stream.
const asStream = kind.AsStream

// boolean checks a key whose value is true or false, and reports whether it is true.
func (c *compilation) boolean(path, text string) bool {
	if text != "" && text != "true" && text != "false" {
		c.fault(path, "%q is not a valid value, expected true or false", text)
	}
	return text == "true"
}

// sourceTable makes a source a table if it has table: true. Without that option, a source of change
// events can imply it.
func (c *compilation) sourceTable(path string, s written.SourceSpec, node *dag.SourceNode) {
	if implied := s.Table == "" && node.Decoding.IsTable(); !c.boolean(path+".table", s.Table) && !implied {
		return
	}
	if s.OnLate != "" && s.OnLate != dag.Drop.String() {
		c.fault(path+".on_late", "must be drop or absent for a table, whose changes are always applied to its rows")
	}
	var disorder time.Duration
	if node.Time != nil {
		disorder = node.Time.Disorder
	}
	graph, name := c.graph, node.Name
	node.Rows = dag.RowsStage(node.Shape, func(ctx *verb.Context) (verb.Operator, error) {
		// This runs when a subtask starts, so the needs of the readers are known. Demand.History is
		// false if only lookups read the table, and those need no sorting.
		source := graph.Source(name)
		// Versions and DatesDeletes serve as-of joins, which need a row as it was at some time; see
		// dag/versions.go. With ctx.Immediate, the step applies changes without waiting for the
		// watermark. It then needs no versions, because an as-of join needs the order of time, and
		// so reads a second, sorted run of this step (dag/sorted_copy.go).
		options := stage.SourceOptions{
			Disorder: disorder, Arrival: ctx.Immediate || !source.Demand.History,
			Versions: source.Versions && !ctx.Immediate, DatedDeletes: source.DatesDeletes(),
			TellsDelays: source.Demand.AsOf && !ctx.Immediate,
		}
		// No sink reads a sorted copy. A repair must not repeat an old delete, because another program
		// may have written the row since.
		if isSortedCopy := source.Pace.Copied && !ctx.Immediate; !isSortedCopy && !ctx.Replays {
			options.Unknown = graph.UnknownDeletions(name)
		}
		return stage.NewSourceRows(ctx, options)
	})
	node.Rows.Squeezes, node.Shape.Table = true, true
}

// checkTableUse reports what an operator cannot do with its input if that is a table. For a verb
// that keeps the latest row of each new key, it also makes the table store when each row has
// changed; see dates.go.
func (v *verbCompilation) checkTableUse(path string, o written.OperatorSpec) {
	node := v.node
	v.boolean(path+".table", o.Table)
	// Only a verb with a left and a right input, such as a join, has Sides.
	if node.Sides != nil {
		v.checkSides(path)
		return
	}
	if !node.In.Table {
		return
	}
	// Tables tells how the verb reads a table. NoTables means that it cannot.
	switch use := node.Compiled.Tables; {
	case len(o.From) > 1:
		v.fault(path+".from",
			"a table cannot be merged with another input here; use an operator with the verb merge, or, %s", asStream)
	case use == verb.NoTables:
		v.fault(path+".from", "%s is a table, which %s cannot read; %s", o.From[0], node.Verb, asStream)
	case use == verb.RowByRow && node.Key != nil:
		v.fault(path+".key", "%s is a table, and a new key could give it several rows for one key; use last_row, "+
			"aggregate by the new key, or, %s", o.From[0], asStream)
	}
	if node.Key != nil {
		v.checkRowExpression(path+".key", node.Key.Program)
	}
	if node.Key != nil && node.Compiled.Traits.LatestWins {
		v.dateRows(o.From)
	}
}

// checkRowExpressions checks the expressions of an operator with one input. An error found here
// does not affect the shape of the operator's results, so it causes no further errors downstream.
func (c *compilation) checkRowExpressions(node *dag.OperatorNode) {
	// checkSides covers joins. A verb with StoresResults takes back its stored result, and never
	// evaluates the old row again.
	if !node.In.Table || node.Sides != nil || node.Compiled.Traits.StoresResults {
		return
	}
	for _, e := range node.Expressions {
		c.checkRowExpression(e.Arg.Path, e.Program)
	}
}

// checkRowExpression refuses an expression over a table that may give another result when the row is
// taken back than it gave when the row was new.
func (c *compilation) checkRowExpression(path string, p *expression.Program) {
	// names gets what the expression must not read: attributes such as offset and timestamp, which
	// belong to a change and not to its row. The attributes for the key and the whole value are
	// allowed.
	names := slices.DeleteFunc(p.Names(), func(name string) bool {
		return !expression.Attribute(name) || name == dag.RecordKey || name == dag.WholeValue
	})
	// Clock is true if the expression or one of its guards calls now(). A guard is a condition that
	// excuses an error of the expression.
	if expression.Lint(p.Written()).Clock {
		names = append(names, "now()")
	}
	if len(names) > 0 {
		c.fault(path, "%s is not part of a row, and the input is a table; "+
			"expected an expression of the key and the value", names[0])
	}
}

// refusePreloadedStreams reports each operator that measures time and reads the rows of a preloaded
// table as a stream. A table is preloaded if the rows that it has at the job's first start count as
// valid since the beginning of time. Those rows are all due at record.Beginning, whatever their
// event times are; see sides.go.
func (c *compilation) refusePreloadedStreams() {
	if len(c.faults) > 0 {
		return
	}
	for i := range c.graph.Operators {
		o := &c.graph.Operators[i]
		if !o.UsesWatermarks() || !o.In.Timed {
			continue
		}
		for _, name := range o.Inputs() {
			if s := c.preloadedBehind(name); s != nil && !c.streams[name].Table {
				c.fault("operators."+o.Name+".from", "%s preloads the table %s, so its first rows have no place "+
					"in time when %s passes them on as a stream; %s", s.PreloadSetBy, s.Name, name, withoutPreloading)
			}
		}
	}
}

// preloadedBehind returns a preloaded table among the sources from which the records of a stream
// get their due times, or nil.
func (c *compilation) preloadedBehind(stream string) *dag.SourceNode {
	for _, name := range c.graph.Stream(stream).Lineage.Sources {
		if s := c.graph.Source(name); s.Time != nil && s.Time.Preload {
			return s
		}
	}
	return nil
}
