package mapping

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// OnceVerb returns the definition of map_once. When a row of a table changes, map retracts the old
// result by computing it again from the old row, so its result must depend on the row alone. map_once
// stores its results instead, so they may also depend on the timestamp of the change, for example.
func OnceVerb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "map_once", Form: verb.Map,
			Doc: "Like map with named expressions, for a table. It stores its results, " +
				"so an expression may read the timestamp of the change.",
		},
		Compile:  compileOnce,
		NewState: func() verb.State { return new(stage.TableState) },
	}
}

// compileOnce compiles map_once. The operator itself only computes the new row of each change. The
// stage after it stores that result, and takes it back when the row changes again (StoresResults).
// No change can come too late for that, so the verb need not wait for the watermark (Flexible).
func compileOnce(c *verb.Compiler) verb.Compiled {
	arg := c.Args.Get("map_once")
	switch {
	case !c.In.Table:
		c.Errorf(arg, "needs a table; for a stream, use map")
	case c.HasKey:
		c.Errorf(arg, "keeps the keys of its table; remove key, and put last_row before or after it")
	case len(arg.Items) == 0:
		c.Errorf(arg, "is empty, expected fields such as changed_at: timestamp")
	}

	out, values := columns(c, arg.Items)
	return verb.Compiled{
		Output: out, OnlyExpressions: true, Tables: verb.Changes, MakesTable: true, MakesFinal: c.In.Final,
		State: &stage.TableState{Form: 1, Timed: c.In.Timed}, Time: verb.OnArrival,
		Traits: verb.Traits{StoresResults: true, Pace: pace.Needs{Flexible: true}},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			return unbuffered{ctx.Each(&once{project: projection(ctx, values), reject: ctx.Reject})}, nil
		},
	}
}

// unbuffered adds an Advance method that passes the watermark on at once. A verb with state and
// verb.OnArrival must implement verb.Timed, even if it holds no records back, as here.
type unbuffered struct{ verb.Operator }

// Advance implements verb.Timed.
func (unbuffered) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	return verb.Progress{Watermark: w}, nil
}

// once turns a change into the input of the stage that stores the results.
type once struct {
	project *step.Project
	reject  step.Reject
}

// Apply implements step.Func. It replaces a change by the result for its new row, or by a tombstone
// if it has none. If an expression fails, on_error gets the whole change. A tombstone then takes
// the place of the result, so that the result of the old row does not stay.
func (o *once) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	whole := r.Value
	err = stage.OpenChange(r)
	if err != nil || r.Value == nil {
		return err == nil, err
	}

	if _, cause := o.project.Apply(b, r); cause != nil {
		// Refuse applies on_error, and returns nil if the job may go on. Fatal marks any other result,
		// so that the caller does not apply on_error to the record a second time.
		r.Value = whole
		err = step.Fatal(step.Refuse(o.reject, r, cause))
		r.Value = nil
	}
	return true, err
}
