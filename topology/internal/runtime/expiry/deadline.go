package expiry

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A TTL ends a key some time after its last record. Some keys have a fixed end instead, such as
// those of a daily total, where the day is part of the key. The option final_at computes that end
// from a row. The code calls it the deadline of the key.

// DeadlineOption is the name of the option that makes a key final at a time that its rows name. It
// reuses the code for TTLs: the TTL is one millisecond, and each record counts as if it came in the
// last millisecond before that time.
const DeadlineOption = "final_at"

// DeadlineProperty returns the definition of the option final_at.
func DeadlineProperty() verb.Property {
	return verb.Property{
		Name: DeadlineOption, Changeable: true,
		Doc: "Expression for the event time, in epoch milliseconds, at which the results of a key become final and " +
			"leave the state, such as the end of a window in the key. It must be the same for all rows of a key. " +
			"A record of a stream that is due from then on is late. Over a table, a key also stays until all its " +
			"rows are final. A join evaluates it for each row alone, as in left.ends ?? right.ends. " +
			"With join.between, it only tells which records behind the watermark are late.",
	}
}

// CompileDeadline reads the option final_at of a verb with one or two inputs. Without it, the result
// is the zero TTL.
func CompileDeadline(c *verb.Compiler, inputs ...format.Shape) TTL {
	arg := c.Args.Get(DeadlineOption)
	if !arg.Given() {
		return TTL{}
	}

	if c.Args.Get(ttlOption).Given() {
		c.Errorf(arg, "removes keys, as ttl does; remove one of the two")
	}
	for _, in := range inputs {
		if in.Table && !in.Final {
			c.Errorf(arg, "an input is a table whose rows stay until they are deleted; remove final_at, "+
				"or give it to the operator that makes the table too")
		} else if !in.Table && !in.Timed {
			c.Errorf(arg, "needs an input with event time; set time on its sources")
		}
	}

	at := c.Expression(arg)
	// The type row.Any is known only at run time, where Deadline.Last checks it.
	if at != nil && at.Type() != row.Int && at.Type() != row.Any {
		c.Errorf(arg, "the expression is of type %s, expected an integer of epoch milliseconds", at.Type())
	}
	return TTL{Millis: 1, Timed: true, at: at}
}

// Deadline evaluates final_at in one subtask.
type Deadline struct {
	frame   *expression.Frame
	program *expression.Program
}

// Deadline returns the evaluator of final_at for a subtask, or nil without that option.
func (t TTL) Deadline(ctx *verb.Context) *Deadline {
	if t.at == nil {
		return nil
	}
	return &Deadline{frame: ctx.Frame, program: ctx.Program(t.at)}
}

// Last returns the last millisecond in which the key of r can change. An error is a record error.
func (d *Deadline) Last(r *record.Record) (_ int64, err error) {
	defer step.Recover(&err)

	d.frame.Load(r)
	at, err := d.program.Eval(d.frame)
	if err != nil {
		return 0, fmt.Errorf("final_at: %w", err)
	}
	if at.Kind() != row.IsInt || at.Int() <= record.MinTime || at.Int() > record.MaxTime {
		return 0, fmt.Errorf("final_at: %s is not a time, expected an integer of epoch milliseconds", d.program.Source())
	}
	return at.Int() - 1, nil
}

// Late returns an error if a record of a stream is due after last, which is the result of
// Deadline.Last for that record. The verb passes the error to verb.Context.Late, which applies the
// policy on_late.
func Late(r *record.Record, last int64) error {
	if r.Due() <= last {
		return nil
	}
	return &lateError{due: r.Due(), final: last + 1}
}

type lateError struct{ due, final int64 }

// Error implements error.
func (e *lateError) Error() string {
	return fmt.Sprintf("the record is late: it is due at %s, and its key has been final since %s",
		eventtime.Format(e.due), eventtime.Format(e.final))
}

// Unused marks the record as one that the operator has ignored. deadletter.ReasonOf tests for this
// method. Without it, the record would be reported as late but still used in the results.
func (*lateError) Unused() bool { return true }
