// Package windowed adds windows to the verb aggregate.
//
// Package window assigns the records to panes, which are the slices of time whose records all count
// in the same windows. This package supplies the value of each pane, called its cell: an
// accumulator with the state of each aggregate function. The result of a hopping window merges the
// accumulators of its panes. A pane is sealed once it gets no more records.
//
// A distinct field is an aggregate that counts each distinct value once, such as count_distinct.
// Its values are stored in trees beside the cell. For hopping windows, a further tree of each key,
// the union, has the values of all its sealed panes (distinct.go). A partial result is an
// accumulator that pre-aggregation has made of several records (combiner.go).
package windowed

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

const stateKind = "window"

// The values of the option emit.
const (
	everyUpdate  = "every_update"
	onCheckpoint = "on_checkpoint"
	onClose      = "on_close"
)

// Extend returns the verb aggregate with the option window. An operator without a window is compiled
// by v.
func Extend(v verb.Verb) verb.Verb {
	v.Options = append(slices.Clone(v.Options), window.Property())
	for i := range v.Options {
		if p := &v.Options[i]; p.Name == "emit" {
			p.Enum = append(slices.Clip(p.Enum), onClose)
			p.Doc = "When an aggregate emits its row. Without a window: after every record (every_update, " +
				"the default), or once per changed key at each checkpoint (on_checkpoint). " +
				"With a window: once when the window closes (on_close, the default), " +
				"or provisionally after every record (every_update)."
		}
	}
	kinds := map[string]func() verb.State{stateKind: func() verb.State { return new(State) }}
	maps.Copy(kinds, v.StateKinds)
	running := v.Compile
	v.StateKinds, v.Compile = kinds, func(c *verb.Compiler) verb.Compiled {
		if c.Args.Get(window.Option).Given() {
			return compile(c)
		}
		if emit := c.Args.Get("emit"); emit.Text == onClose {
			c.Errorf(emit, "on_close needs a window; add one, such as window: {size: 1h}, or use every_update or on_checkpoint")
		}
		return running(c)
	}
	return v
}

// compile compiles an aggregate that has a window. With emit: every_update, the window is
// provisional: it emits a row after each record, and not only when it closes.
//
// Sessions and provisional windows are Ordered: they buffer whole input records in state, to process
// them by due time. Their State therefore describes the input's format and columns, and they cannot
// declare OnlyExpressions, the promise that the input is read through expressions alone.
func compile(c *verb.Compiler) verb.Compiled {
	checkArguments(c)
	columns, results := accumulate.Compile(c, c.Args.Get("aggregate"), window.Columns()...)
	state := &State{
		Fields: columns.Fields(),
		Window: window.Options{Spec: window.Compile(c), Provisional: c.Args.Get("emit").Text == everyUpdate},
	}
	state.Form = state.Window.Form()
	if state.Window.Ordered() {
		state.Input = keyed.ValuesOf(&c.In)
	}
	traits := verb.Traits{Results: verb.FinalRows, RejectsCleanly: true, OpaqueValues: true}
	// RejectsCleanly promises that a record which goes to on_error has had no effect. A provisional
	// row is computed after its record was added to the window, and can still fail.
	if state.Window.Provisional {
		traits.Results, traits.RejectsCleanly = verb.ProvisionalRows, false
	}
	return verb.Compiled{
		Output: &verb.Output{Format: format.Row, Columns: append(window.Columns(), results.Output(c)...), Prune: true},
		State:  state, StateKind: stateKind, Time: verb.OnArrival, ReportsLate: true, Traits: traits,
		OnlyExpressions: !state.Window.Ordered(), NotInKeys: results.NotInKeys(),
		Combiner: compileCombiner(c, columns, state),
		New: func(ctx *verb.Context) (verb.Operator, error) {
			contents, err := newContents(ctx, columns, state)
			if err != nil {
				return nil, err
			}
			contents.formulas = results.Evaluator()
			contents.formulas.Follow(ctx.Frame)
			if onlyCounts(columns) {
				return window.New(ctx, state.Window, counts{contents})
			}
			return window.New(ctx, state.Window, contents)
		},
	}
}

// checkArguments reports what an aggregate may have only without a window.
func checkArguments(c *verb.Compiler) {
	ordering.RefuseForWindow(c)
	if emit := c.Args.Get("emit"); emit.Text == onCheckpoint {
		c.Errorf(emit, "on_checkpoint cannot be used with a window; "+
			"use on_close for final rows or every_update for provisional ones")
	}
	for _, name := range []string{"ttl", "ttl_time", "final", "final_at"} {
		if a := c.Args.Get(name); a.Given() {
			c.Errorf(a, "cannot be used with a window, whose state is removed when it closes; remove %s", name)
		}
	}
	for _, a := range c.Args.Get("aggregate").Items {
		if a.Name == window.StartColumn || a.Name == window.EndColumn {
			c.Errorf(a, "every row of a window has the field %s already; choose another name", a.Name)
		}
	}
}
