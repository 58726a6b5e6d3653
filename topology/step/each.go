// Package step holds the operators that look at one record at a time: filter, map, flat_map, the
// change of a key and the encoding for a sink, and the loop that they share.
//
// A step may also check that each value is JSON before it uses the value (validate.go).
// A frame (expression.Frame) holds the record that the expressions of a step see. Chunked output
// means that a step stops after a budget of bytes and returns the unprocessed records, so that
// large results do not pile up in one batch. The results of one such call are a part.
package step

import (
	"errors"
	"fmt"
	"math"
	"runtime/debug"

	"github.com/weirstream/weir/record"
)

// Func is what an operator does with one record.
type Func interface {
	// Apply changes r in place, and allocates a new key or value from b. If keep is false, the
	// record is dropped. The on_error policy applies to an error unless Fatal wraps it.
	Apply(b *record.Batch, r *record.Record) (keep bool, err error)
}

// Ahead is a Func that inspects upcoming records before Apply, for example to prefetch state.
type Ahead interface {
	// Ahead inspects a prefix of records and returns its length, which is at least one. Apply is
	// then called for those records.
	Ahead(records []record.Record) int
}

// Reject applies the on_error policy to a record: nil means that it is dealt with, an error ends the attempt.
type Reject func(r *record.Record, cause error) error

// Each runs a Func over batches.
type Each struct {
	apply  Func
	ahead  Ahead // nil where apply does not look ahead
	reject Reject
	// read is the index of the current record, write the index for the next kept record, and seen
	// the index of the first record that Ahead has not inspected.
	read, write, seen int
	// room is the remaining byte budget for result values.
	room int
}

// NewEach returns an operator that applies f to every record.
func NewEach(f Func, reject Reject) *Each {
	ahead, _ := f.(Ahead)
	return &Each{apply: f, ahead: ahead, reject: reject}
}

// Unwrap returns the Func that e applies. If Validator.Around has wrapped it, Unwrap returns the inner
// Func and that Validator. Otherwise the Validator is nil.
func (e *Each) Unwrap() (Func, *Validator) {
	if v, ok := e.apply.(*validated); ok {
		return v.next, v.validator
	}
	return e.apply, nil
}

// With returns an operator that applies f, and rejects records as e does.
func (e *Each) With(f Func) *Each { return NewEach(f, e.reject) }

// Process implements verb.Operator.
func (e *Each) Process(b *record.Batch) error {
	_, err := e.Part(b, math.MaxInt)
	return err
}

// Part applies the Func to the records of b, until the values of the results reach the budget in
// bytes. It leaves the results in b, and returns the records that it has not reached. A record that
// fails goes to on_error, and the loop continues after it.
//
// Part does the work of topology.Parted's ProcessPart. It has another name so that only the few
// steps that need chunked output implement that interface.
func (e *Each) Part(b *record.Batch, bytes int) (rest []record.Record, err error) {
	e.read, e.write, e.seen, e.room = 0, 0, 0, bytes
	for e.read < len(b.Records) && e.room > 0 {
		cause := e.run(b)
		if cause == nil {
			break
		}
		if err := Refuse(e.reject, &b.Records[e.read], cause); err != nil {
			return nil, err
		}
		e.read++
	}
	clear(b.Records[e.write:e.read])
	if e.read < len(b.Records) {
		rest = b.Records[e.read:]
		b.Records = b.Records[:e.write:e.read] // the capacity keeps an append from overwriting rest
		return rest, nil
	}
	b.Records = b.Records[:e.write]
	return nil, nil
}

// run processes records until the batch ends, the byte budget is spent, or a record causes an error
// or a panic.
func (e *Each) run(b *record.Batch) (cause error) {
	defer Recover(&cause)
	for ; e.read < len(b.Records) && e.room > 0; e.read++ {
		if e.ahead != nil && e.read >= e.seen {
			e.seen = e.read + e.ahead.Ahead(b.Records[e.read:])
		}
		r := &b.Records[e.read]
		keep, err := e.apply.Apply(b, r)
		if err != nil {
			return err
		}
		if !keep {
			continue
		}
		e.room -= len(r.Value)
		if e.write != e.read {
			b.Records[e.write] = *r
		}
		e.write++
	}
	return nil
}

// Barrier implements verb.Operator: nothing is held back.
func (e *Each) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) { return false, nil }

// PanicError is a panic in an operator, reported as an error of the current record.
type PanicError struct {
	Value any
	// Stack is where it happened.
	Stack []byte
}

// Error implements error.
func (e *PanicError) Error() string { return fmt.Sprintf("panic: %v", e.Value) }

// Recover stops a panic and stores it in *err as a *PanicError. The caller must defer it directly.
func Recover(err *error) {
	if p := recover(); p != nil { //nolint:revive // callers defer this function
		*err = &PanicError{Value: p, Stack: debug.Stack()}
	}
}

// fatal marks an error that no record is to blame for.
type fatal struct{ error }

// Unwrap returns the error itself.
func (f fatal) Unwrap() error { return f.error }

// Fatal marks err as not caused by the record, as with a failure of the state store. Such an error
// ends the attempt regardless of on_error. Fatal returns nil for nil.
func Fatal(err error) error {
	if err == nil {
		return nil
	}
	return fatal{err}
}

// stopError marks an error that another attempt would only repeat.
type stopError struct{ error }

// Unwrap returns the error itself.
func (e stopError) Unwrap() error { return e.error }

// OperatorDecides makes the job stop instead of restarting.
func (stopError) OperatorDecides() bool { return true }

// Stop marks err as one that needs a person, such as a defect of the program. on_error does not
// apply to it, and the job stops instead of starting another attempt.
func Stop(err error) error {
	if err == nil {
		return nil
	}
	return fatal{stopError{err}}
}

// Refuse handles the failure of the record r. If Fatal or Stop has marked the cause, Refuse returns
// the cause, which ends the attempt. Otherwise it returns the result of reject, the on_error
// policy.
func Refuse(reject Reject, r *record.Record, cause error) error {
	var f fatal
	if errors.As(cause, &f) {
		return f.error
	}
	return reject(r, cause)
}
