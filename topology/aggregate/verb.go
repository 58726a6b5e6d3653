package aggregate

import (
	"strings"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/combine"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/internal/verbs/retract"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition of the verb aggregate. The compiler refuses an edit to an option of a
// verb with state unless that option is marked Changeable. The options here can have that mark,
// because Layout.Compare decides what such an edit does to the state.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "aggregate", Form: verb.Map, Changeable: true,
			Doc: "Named aggregate functions over the records of a key: " + strings.Join(Names(), ", ") +
				". A field may be an expression over them, such as sum(amount) / count(). " +
				"count takes an optional condition. percentile(x, 95) takes a number from 0 to 100, and collect(x, " +
				"10) an optional number of values to keep, up to 1000. Null arguments are ignored, " +
				"and so are the tombstones of a stream. Over a table, a changed or deleted row is retracted.",
		},
		Options: []verb.Property{
			{
				Name: "emit", Enum: []string{"every_update", "on_checkpoint"}, Changeable: true,
				Doc: "When an aggregate emits its row: after every record (the default), " +
					"or once per changed key at each checkpoint.",
			},
			expiry.Property(),
			expiry.FinalProperty(),
			expiry.DeadlineProperty(),
			{
				Name: "ttl_time", Enum: []string{string(EventTime), string(ProcessingTime)}, Changeable: true,
				Doc: "Time that ttl is measured in: event (the default), " +
					"which compares the timestamps of a key's records, or processing, which uses the wall clock.",
			},
			combine.Property(),
			ordering.Property(),
		},
		Roles: verb.Roles{
			"aggregate": verb.RoleColumns,
			"emit":      verb.RoleTiming, "ttl_time": verb.RoleTiming, combine.Option: verb.RoleTiming,
		},
		Compile:    compileVerb,
		NewState:   func() verb.State { return new(Layout) },
		StateKinds: map[string]func() verb.State{retract.Kind: func() verb.State { return new(retract.State) }},
	}
}

// compileVerb checks the options of an aggregate, and returns the description of its results and
// its state, with the constructor of its operator. An aggregate over a table must take old rows
// back, so package retract compiles that.
func compileVerb(c *verb.Compiler) verb.Compiled {
	if c.In.Table {
		combine.Refuse(c, "the input is a table, whose old rows are retracted one by one; remove it")
		ordering.RefuseForTable(c)
		return retract.Compile(c)
	}
	shared, results := accumulate.Compile(c, c.Args.Get("aggregate"))
	compiled := verb.Compiled{
		Output: &verb.Output{Format: format.Row, Columns: results.Output(c), Prune: true}, OnlyExpressions: true,
		NotInKeys: results.NotInKeys(),
		Traits:    verb.Traits{Results: verb.RunningRows, RejectsCleanly: !results.HasFormulas()},
	}
	layout := NewLayout(c.Args.Get("emit").Text == "on_checkpoint", compileLifetime(c))
	for _, field := range shared.Fields() {
		layout.Fields = append(layout.Fields, Field(field))
	}
	ttl := compileFinal(c, layout)
	// Shared makes all distinct fields store their values in one table.
	layout.Shared = layout.canShare()
	compiled.MakesFinal, compiled.ReportsLate = layout.Final, layout.Closes()
	compiled.State, compiled.Does = layout, describe(c.Args, layout)
	compiled.WithFormulas = withFormulas(layout, results)
	// Each row replaces the previous one of its key (Supersedes).
	compiled.Supersedes, compiled.Traits.Pace = true, paceOf(shared, layout)
	// With Arrival, records with event time are processed as they come instead of being sorted.
	// order: on_demand leaves that choice to the readers, and OnArrival would refuse that value.
	compiled.Arrival = !ordering.OnDemand(c.Args.Items) && ordering.OnArrival(c)
	if compiled.Arrival {
		compiled.Does += ", on arrival"
	}
	// layout.Time is true with emit: on_checkpoint.
	compiled.EmitsAtBarriers, compiled.Combiner = layout.Time, compileCombiner(c, shared, layout)
	if life := layout.Life; life != nil && life.By == ProcessingTime {
		// The clock advances only at barriers, so that a replayed record finds the same state.
		compiled.BarrierGap = life.TTL / ClockSteps
	} else if life != nil {
		compiled.Time = verb.InOrderWithExpiry
	}
	compiled.New = func(ctx *verb.Context) (verb.Operator, error) {
		f, err := newFold(ctx, layout, shared.Runnable(ctx), results.Evaluator())
		if err != nil {
			return nil, err
		}
		if layout.Life.counts(EventTime) {
			return newExpiring(f, ttl.Deadline(ctx))
		}
		if ctx.Merges { // nothing downstream needs each row of a key; see merging.go
			f.held = netchange.NewBatch(ctx.Sources, tables.MergeLimit(f.table))
		}
		return withLeftovers(ctx, newOperator(f))
	}
	return compiled
}

// describe returns the text that says what the operator does. Instances of different versions
// compare this text.
func describe(args verb.Arg, layout *Layout) string {
	does := "aggregate " + accumulate.Describe(args.Get("aggregate"))
	if layout.Time {
		does += ", emitted at checkpoints"
	}
	if layout.Closes() {
		does += ", " + layout.DeadlineText()
	} else if layout.Life != nil {
		does += ", kept for " + args.Get("ttl").Text
	}
	if layout.Final && !layout.Closes() {
		does += ", then final"
	}
	if args.Get(combine.Option).Text == "true" {
		does += ", pre-aggregated"
	}
	return does
}
