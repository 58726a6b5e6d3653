package accumulate

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/textrank"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Arguments computes the value that a record adds to each aggregate, such as amount for
// sum(amount). It belongs to one subtask.
type Arguments struct {
	columns Columns
	frame   *expression.Frame
	values  []row.Value
	buf     []byte
	// watches has an entry for each column, to warn if min or max compares strings that hold
	// numbers, where "10" sorts before "9". notices may be nil.
	watches []textrank.Watch
	notices *notice.Counters
	// typed evaluates all arguments together, in compiled form (the fast path). It is nil if that
	// is off.
	typed *typedArguments
}

// Bind returns the evaluator for one subtask.
func (cs Columns) Bind(ctx *verb.Context) *Arguments {
	return NewArguments(cs.Runnable(ctx), ctx.Frame, ctx.Notices)
}

// Runnable returns the columns with the programs that run in ctx.Frame.
func (cs Columns) Runnable(ctx *verb.Context) Columns {
	cs = slices.Clone(cs)
	for i := range cs {
		cs[i].Argument = ctx.Program(cs[i].Argument)
	}
	return cs
}

// NewArguments returns the evaluator of columns whose programs run in frame.
func NewArguments(columns Columns, frame *expression.Frame, notices *notice.Counters) *Arguments {
	a := &Arguments{
		columns: columns, frame: frame, values: make([]row.Value, len(columns)),
		watches: make([]textrank.Watch, len(columns)), notices: notices,
	}
	a.typed = a.compileArguments()
	return a
}

// Eval returns the argument of each column, valid until the next call. It finds every error that
// the record can cause in Accumulators.Add.
func (a *Arguments) Eval(r *record.Record) ([]row.Value, error) {
	a.frame.Load(r)
	// Run reports false if the compiled form cannot handle this record.
	if a.typed != nil && a.typed.block.Run() {
		return a.fromRegisters()
	}
	return a.evalEach(nil)
}

// evalEach is the general path of Eval, for the record in the frame. A column that this record must
// not count in (see Skipped) gets null. count() has no argument, and gets true, so that it counts
// every record.
func (a *Arguments) evalEach(skipped Skipped) ([]row.Value, error) {
	for i := range a.columns {
		c := &a.columns[i]
		if skipped.has(i) {
			a.values[i] = row.Value{}
			continue
		}
		if c.Argument == nil {
			a.values[i] = row.OfBool(true)
			continue
		}
		v, err := c.Argument.Eval(a.frame)
		if err := a.accept(i, v, err); err != nil {
			return nil, err
		}
	}
	return a.values, nil
}

// accept takes the result v and the error of evaluating the argument of column i. It checks that
// the function can take v, converts v to the argument's type, and stores it in a.values.
func (a *Arguments) accept(i int, v row.Value, err error) error {
	c := &a.columns[i]
	if err == nil {
		err = c.Function.check(v)
	}
	// Convert now. The value goes into a result row only later, when an error could no longer
	// refuse this record.
	if err == nil {
		v, err = v.As(c.Argument.Type())
	}
	if err == nil && v.Kind() == row.IsDecimal && c.Argument.Type() != row.Decimal {
		v, err = row.FromJSON(v.Text()) // only decimal columns store decimals
	}
	if err == nil && len(v.Text()) > 0 {
		err = a.checkText(i, v)
	}
	if err != nil {
		return columnerror.Wrap(c.Name, err)
	}
	// A function such as sum_distinct adds the first of several equal values, and may retract another
	// of them. Equal numbers such as 2 and 2.0 must therefore have one form; see distinct.go.
	if c.Function.FoldsDistinct() {
		v = representative(v, c.Argument.Type())
	}
	a.values[i] = v
	return nil
}

// checkText checks the limits that only a value with text can exceed.
func (a *Arguments) checkText(column int, v row.Value) (err error) {
	switch c := &a.columns[column]; {
	// The text is a number beyond the range of a float, such as 1e999.
	case c.Function.numeric() && v.Kind() != row.IsDecimal && !finite(v.Float()):
		if c.Function == Sum || c.Function == Avg {
			return ErrOverflow
		}
		_, err = v.Rounded() // only for its error, which names the number
	case v.Kind() == row.IsString && (c.Function == Min || c.Function == Max):
		a.watches[column].Observe(v.Text(), c.Argument.Source(), a.notices)
	case c.Function.Collects():
		a.buf, err = v.AppendJSON(a.buf[:0])
		if len(a.buf) > valueBytes {
			return fmt.Errorf("the value has %d bytes as JSON, and a list allows %d bytes for each; "+
				"shorten the value", len(a.buf), valueBytes)
		}
		if err == nil && c.Function.Sorts() {
			a.buf, _, err = AppendSortKey(a.buf[:0], v)
		}
	// These functions encode the value later, when it is too late to refuse the record.
	case v.Kind() == row.IsJSON && (c.Function == CountDistinct || c.Function == ApproxDistinct):
		a.buf, err = v.AppendCanonical(a.buf[:0])
	}
	return err
}

// AppendDistinct appends the bytes by which a count_distinct column tells its values apart.
func (a *Arguments) AppendDistinct(dst []byte, column int, v row.Value) ([]byte, error) {
	return appendDistinct(dst, v, a.columns[column].Argument.Canonical())
}

// notText precedes a string that is not UTF-8. No JSON value begins with it.
const notText = 0xff

// appendDistinct appends the JSON of v. With canonical, equal values such as 1.5 and 1.50 get the
// same bytes. canonical is false only for the state of an older key form.
func appendDistinct(dst []byte, v row.Value, canonical bool) ([]byte, error) {
	switch {
	case v.Kind() == row.IsString && !utf8.Valid(v.Text()): // JSON would replace the invalid bytes
		return append(append(dst, notText), v.Text()...), nil
	case canonical:
		return v.AppendCanonical(dst)
	}
	return v.AppendJSON(dst)
}
