// Package windowrows defines the verb window_rows, which turns a table into a stream of closed windows.
//
// The changes of the table are applied in the order of their due times. A row is stored once, for as
// long as one of its windows is open. When a window closes, the rows that it still has are emitted.
// Aggregates, rankings and joins downstream therefore never have to take a row back.
//
// A change has the old row, the new row or both. A change is late if a window of its row has
// closed. The option wait keeps each window open that much longer: with a wait of 5m, the window
// that ends at 10:00 closes when the watermark reaches 10:05.
//
// An edit is a change of the pipeline file. A backfill sends the stored rows of the table to an
// operator that starts empty after an edit (refill.go). Package keyed sorts the changes, keeps the
// timers, and calls the handler of this package for each of them (handler.go).
package windowrows

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

const name = "window_rows"

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: name, Form: verb.Section,
			Doc: "Emits the rows that a table has in a window when that window closes, as a stream with the " +
				"further fields window_start and window_end. It needs the option window.",
			Keys: append([]verb.Property{{
				Name: "time", Required: true,
				Doc: "Expression for the time that puts a row into its windows: milliseconds since the epoch, " +
					"or a time in a string.",
			}, {
				Name: "wait",
				Doc:  "How long after its end a window still takes changes; 0s by default. Results wait that much longer.",
			}}, window.SessionLimitKeys()...),
		},
		Options:  []verb.Property{window.Property()},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// compile checks the arguments of one operator. The input must be a table, the option window must
// be given, and the limits of a session are accepted only for a window with a gap.
func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get(name)
	if !c.In.Table {
		c.Errorf(section, "needs a table; for a stream, give the option window to aggregate or top")
	}
	if !c.Args.Get(window.Option).Given() {
		c.Errorf(section, "needs the option window beside it, such as window: {size: 1h}")
		return verb.Compiled{}
	}

	state := &State{Form: 1, Window: window.CompileSpec(c), Input: keyed.ValuesOf(&c.In)}
	if wait := section.Get("wait"); wait.Given() {
		state.Wait = c.Duration(wait, 0).Milliseconds()
	}

	limit := window.CompileSessionLimit(c, section)
	for _, key := range window.SessionLimitKeys() {
		if given := section.Get(key.Name); given.Given() && !state.Window.Sessions() {
			c.Errorf(given, "is only for sessions; remove it, or give the window a gap")
		}
	}

	input, time := c.In.Fields, c.Expression(section.Get("time"))
	// OnArrival only asks for no sorting stage before the operator, which sorts the changes itself;
	// see newOperator.
	return verb.Compiled{
		Output: window.RowsWithBounds(c, section), State: state, Time: verb.OnArrival, Tables: verb.Changes,
		Traits: verb.Traits{Label: "window"},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			results := window.Bounder{Input: input, Output: ctx.Output}
			return newOperator(&handler{State: state, ctx: ctx, time: ctx.Program(time), results: results, limit: limit})
		},
	}
}
