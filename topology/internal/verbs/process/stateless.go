package process

import (
	"errors"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/step"
)

// stateless runs a function in an operator without key. It implements topology.Parted, so it can
// stop in the middle of a batch and hand the remaining records back.
type stateless struct {
	invoker
	validator *step.Validator
	out       []record.Record
}

// Process implements verb.Operator.
func (s *stateless) Process(b *record.Batch) error {
	_, err := s.ProcessPart(b, math.MaxInt)
	return err
}

// ProcessPart implements topology.Parted. It replaces the records of b by their results. It stops
// once those have the given number of bytes or the function asks for a pause, and returns the
// records that remain.
func (s *stateless) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	in, out, done := b.Records, s.out[:0], 0
	for ; done < len(in) && bytes > 0; done++ {
		r := &in[done]
		if cause := s.handle(b, r); errors.Is(cause, keyed.ErrPaused) {
			break
		} else if cause != nil {
			if err := step.Refuse(s.ctx.Reject, r, cause); err != nil {
				return nil, err
			}
			continue
		}
		for i := range s.effects.Results {
			result := s.branches.Record(b, r, &s.effects.Results[i])
			out, bytes = append(out, result), bytes-len(result.Key)-len(result.Value)
		}
	}
	clear(in[:done])
	// The remaining records are a view into in, so in cannot become the next buffer for results.
	if done < len(in) {
		b.Records, s.out = out, nil
		return in[done:], nil
	}
	b.Records, s.out = out, in
	return nil, nil
}

// handle validates r and invokes the function, which leaves its results in s.effects. A function
// that sets state or a timer stops the job, because the operator has no key.
func (s *stateless) handle(b *record.Batch, r *record.Record) error {
	if err := s.validator.Validate(r); err != nil {
		return err
	}
	if err := s.events.Read(&s.event, b, r); err != nil {
		return err
	}
	s.event.Now = keyed.TimeOf(r)
	if !s.ctx.Timed {
		s.event.Now = s.ctx.Now().UnixMilli()
	}
	if err := s.invoke(); err != nil {
		return err
	}
	// This is nil unless the function has set state or a timer. That is a mistake in the pipeline and
	// not in the record, so Stop keeps on_error from applying.
	return step.Stop(managed.RefuseState(&s.effects))
}

// Barrier implements verb.Operator.
func (*stateless) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	return false, nil
}
