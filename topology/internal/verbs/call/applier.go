package call

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// applier is the operator of the verb apply. It keeps the order of all records, and not only of those
// with the same key, because a later step may group them by any column.
//
// Over a table it emits the new row of each change, or a tombstone. The stage Rows follows and
// supplies the old row, so a retraction needs no call.
type applier struct {
	*dispatcher
	*step.Each
	*application
	arguments *expression.Program
	writer    edit.Writer
	// target is the index in Frame.Found of the top-level member that gets the result, or -1 for rows.
	target int

	// queue has the records, and answers has an element for each of them.
	queue   backlog
	answers []answer
	// released counts the records that have left the queue. The item in a lane has the number of its
	// record as its offset.
	released int64
	turns    turns
	// resultBytes is the size of the results in answers.
	resultBytes int

	effects invoke.Effects
	// buf is scratch memory for the value of one result.
	buf []byte
	// opened is the result of newRow over a table.
	opened record.Record
}

// answer is what the function has made of one record.
type answer struct {
	// awaited is the lane of the call, and nil once the answer is complete.
	awaited *lane
	// result is JSON, or nil for null.
	result []byte
	err    error
	// lacksTarget is true if a scan has shown that the record is valid JSON without the member for the result.
	lacksTarget bool
}

var (
	errStatefulFunction = errors.New("the function has set state or a timer, " +
		"which needs the verb call or process with key")
	errNoObject = errors.New("args is not an object, expected one such as {card: card}")
)

func newApplier(ctx *verb.Context, s *settings, a *application) (_ verb.Async, err error) {
	o := &applier{
		application: a, arguments: ctx.Program(a.result.Value), queue: backlog{pool: new(pool)},
		writer: edit.NewWriter(&a.in, ctx.Output, []verb.Edit{a.result}), target: -1,
	}
	if a.in.Format == format.JSON {
		o.target = ctx.Frame.AlsoFind(a.result.Path[:1])[0]
	}
	o.Each = ctx.Each(verb.Func(o.take))
	o.dispatcher, err = newDispatcher(ctx, s, o, false) // not keyed: one entry per item
	return o, err
}

// take adds r to the queue, and its arguments to a lane. A builtin, which is a function such
// as UUID that the operator computes itself, needs no lane.
//
// Until r leaves the queue, the output watermark stays at the current one, so that r cannot become
// late. If a table upstream is still loading, the output has no watermark until then (see Advance).
func (o *applier) take(_ *record.Batch, r *record.Record) (keep bool, err error) {
	current, err := o.newRow(r)
	if err != nil {
		return false, err
	}

	arguments, cause := o.evaluate(current)
	a := answer{err: cause, lacksTarget: current.Value != nil && o.lacksTarget()}
	if arguments != nil && o.builtin != nil {
		a.result = o.builtin.result(o.watermark)
		o.resultBytes += len(a.result)
	} else if arguments != nil {
		a.awaited = o.send(r, arguments)
	}

	hold := o.watermark.Time
	if o.watermark.Loading {
		hold = record.NoTime
	}
	o.queue.add(r, nil, hold)
	o.answers = append(o.answers, a)
	return false, nil
}

// send adds the call for r to a lane, and returns that.
func (o *applier) send(r *record.Record, arguments []byte) *lane {
	number := o.released + int64(len(o.answers))
	l := o.all[o.turns.next(r.Key, number, o.released, len(o.all))]
	// The hold of the lane's item, 0, is never read. Advance uses the holds in o.queue.
	l.backlog.add(&record.Record{Value: arguments, Offset: number}, nil, 0)
	return l
}

// newRow returns the record whose value is the row to which the function applies. Over a stream, that
// is r itself, so the arguments reuse the scan that has validated r. Over a table, it is a copy with
// the new row of the change, and is valid until the next call. That row is nil if the change deletes
// it or makes it final.
func (o *applier) newRow(r *record.Record) (*record.Record, error) {
	if !o.in.Table {
		return r, nil
	}
	o.opened = *r
	return &o.opened, stage.OpenChange(&o.opened)
}

// evaluate returns the arguments as JSON, or nil if r needs no call. The expression args yields an
// object of arguments, true for a function without arguments, or null to skip the call.
func (o *applier) evaluate(r *record.Record) ([]byte, error) {
	if r.Value == nil {
		return nil, nil
	}

	o.ctx.Frame.Load(r)
	v, err := o.arguments.Eval(o.ctx.Frame)
	switch {
	case err != nil, v.IsNull():
		return nil, err
	case v.Kind() == row.IsBool && v.Bool():
		return []byte("{}"), nil
	case v.Kind() == row.IsJSON && bytes.HasPrefix(v.Text(), []byte("{")):
		return v.Text(), nil
	}
	return nil, errNoObject
}

// lacksTarget reports whether the record that evaluate has loaded is valid JSON without the member for
// the result. The arguments usually have needed the scan already, and release then needs no other.
func (o *applier) lacksTarget() bool {
	if o.target < 0 {
		return false
	}
	found, err := o.ctx.Frame.Found()
	return err == nil && found[o.target] == nil
}

// open implements handler. An entry needs no preparation, because the functions have no state.
func (*applier) open(*entry) error { return nil }

// apply implements handler. It stores the outcome as the answer for the entry's record. A rejection
// or a result of the wrong type becomes the error of that answer, to which release applies
// on_error.
func (o *applier) apply(e *entry, outcome *service.Outcome) error {
	switch {
	case outcome.Retry != nil:
		return errNeedsRetry
	case len(outcome.Timers) > 0, outcome.State != nil && string(outcome.State) != "null":
		return outcomeError{errStatefulFunction}
	case len(outcome.Results) > 1 && !o.list:
		return outcomeError{fmt.Errorf("a scalar function has %d results, expected at most one", len(outcome.Results))}
	}
	// Only the checks of convert matter here: the results must keep to the limits on their number and
	// size, and must name no branch.
	if err := convert(&o.effects, outcome, managed.Outputs{}); err != nil {
		return err
	}

	waiting := &o.answers[e.first.record.Offset-o.released]
	a := answer{lacksTarget: waiting.lacksTarget}
	switch {
	case len(outcome.Rejections) > 0:
		a.err = rejection(outcome.Rejections[0])
	case o.list:
		a.result = jsonList(outcome.Results)
	case len(outcome.Results) > 0:
		a.result = bytes.Clone(bytes.TrimSpace(outcome.Results[0].Value))
	}
	if cause := cmp.Or(a.err, o.checkType(a.result)); cause != nil {
		a = answer{err: deadletter.FunctionError{Function: o.result.Through, Cause: cause}}
	}

	*waiting = a
	o.resultBytes += len(a.result)
	e.first.done = true
	return nil
}

// checkType returns an error if result does not fit the function's declared type. Without this
// check, the result would fail in a later step, whose on_error may differ from this operator's.
func (o *applier) checkType(result []byte) error {
	if o.returns == nil || len(result) == 0 {
		return nil
	}
	if _, misfit := o.returns.Repair(result); misfit != nil {
		return fmt.Errorf("the result does not fit its type: %w", misfit)
	}
	return nil
}

func jsonList(results []service.Result) []byte {
	list := []byte{'['}
	for i, r := range results {
		if i > 0 {
			list = append(list, ',')
		}
		if r.Value == nil {
			list = append(list, "null"...)
		}
		list = append(list, r.Value...)
	}
	return append(list, ']')
}

// Poll implements verb.Async. It runs the lanes, and then releases the records at the head of the
// queue whose answers are complete.
func (o *applier) Poll(b *record.Batch) (worked bool, err error) {
	// While the first record waits, the other lanes must not pile up results without a limit. So
	// beyond a size, only the lane of the first record may start calls. resultBytes counts only the
	// results in answers, so answers is not empty then.
	o.only = nil
	if o.resultBytes > service.MaxReplyBytes {
		o.only = o.answers[0].awaited
	}
	if worked, err = o.poll(); err != nil {
		return false, err
	}

	n := 0
	for ; n < len(o.answers) && o.answers[n].awaited == nil; n++ {
		if err := o.release(b, &o.queue.items[n].record, o.answers[n]); err != nil {
			return false, err
		}
		o.queue.items[n].done = true
		o.resultBytes -= len(o.answers[n].result)
	}

	o.queue.sweep(n)
	clear(o.answers[:n])
	o.answers = o.answers[n:]
	o.released += int64(n)
	return worked || n > 0, nil
}

// release appends r with its result to b, or applies on_error. Over a table, a rejected row becomes
// a tombstone, since the result of the key's previous row would otherwise stay in the output.
func (o *applier) release(b *record.Batch, r *record.Record, a answer) error {
	current, err := o.newRow(r)
	if err != nil {
		return err
	}
	out := *current
	if out.Value != nil && a.err == nil {
		out.Value, a.err = o.withResult(b, out.Value, a)
	}

	if a.err != nil {
		err := step.Refuse(o.ctx.Reject, r, a.err)
		if err != nil || !o.in.Table {
			return err
		}
		out.Value = nil
	}
	b.Records = append(b.Records, out)
	return nil
}

func (o *applier) withResult(b *record.Batch, value []byte, a answer) (_ []byte, err error) {
	var v row.Value
	if a.result != nil {
		if v, err = row.FromJSON(a.result); err != nil {
			return nil, err
		}
	}

	if a.lacksTarget {
		o.buf, err = o.writer.AppendNew(o.buf[:0], value, []row.Value{v})
	} else {
		o.buf, err = o.writer.Append(o.buf[:0], value, []row.Value{v})
	}
	if err != nil {
		return nil, err
	}
	return format.Copy(b, o.buf), nil
}

// Advance implements verb.Timed. It holds the watermark back for the records in the queue.
// Watermarks ascend, so the first record has the least item.hold.
func (o *applier) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	o.watermark = w
	if len(o.queue.items) > 0 {
		hold := o.queue.items[0].hold
		w = w.HeldAt(hold)
		w.Loading = w.Loading || hold == record.NoTime
	}
	return verb.Progress{Watermark: w}, nil
}

// Waiting implements verb.Async.
func (o *applier) Waiting() int { return len(o.answers) }

// Full implements verb.Async. The queue has limits of its own, because finished records stay in it
// for as long as an earlier record waits for its call. Like the backlogs, it may hold the records
// and the bytes of two calls for each lane.
func (o *applier) Full() bool {
	return o.Waiting() >= o.capacity() || o.queue.bytes+o.resultBytes >= 2*o.lanes*service.MaxCallBytes ||
		o.dispatcher.Full()
}

// Pending implements verb.Async. It returns all records of the queue, including those that have
// their answers. A restore calls the function for them again.
func (o *applier) Pending() []record.Record {
	var own record.Batch // which is never reset
	for _, it := range o.queue.items {
		own.Keep(&it.record)
	}
	return own.Records
}
