package task

import (
	"math"
	"slices"
)

// limitedSource is a Source whose batches can be made smaller.
type limitedSource interface {
	// Limit sets the maximum number of records in each of the following batches.
	Limit(records int)
}

// pacedStep is an asynchronous operator that knows the speed of its service. newIntake tests for
// it. An operator without the method does not slow the sources down.
type pacedStep interface {
	// Room returns the number of further records that the service would finish soon.
	Room() int
}

// intake keeps the sources from reading further ahead than the services can follow. Even a small
// channel can be minutes of work for a slow service. Records that are still in Kafka need no
// draining at a shutdown, and no migration after a change of the pipeline.
//
// Only the sources wait, so the intake cannot hold a barrier back. A nil intake has no limit.
type intake struct {
	source limitedSource
	queues []callQueue
	// size is the limit of the last batch, in records. room is how many more records the busiest
	// service would have finished soon, as of just before that batch.
	size, room int
	// stride lets a batch exceed room: its limit is the greater of the two. stride grows while few
	// of the records that are read reach a service, as when a filter or a window comes before the
	// service.
	stride int
}

// callQueue is where records wait for one pacedStep.
type callQueue struct {
	step  pacedStep
	chain *chain
}

// newIntake returns nil if the source cannot limit the size of its batches.
func newIntake(s *Subtask) *intake {
	var queues []callQueue
	for _, c := range s.chains {
		if step, paced := c.async.(pacedStep); paced {
			queues = append(queues, callQueue{step, c})
		}
	}

	source, limited := s.opts.Source.(limitedSource)
	if !limited {
		return nil
	}
	return &intake{source: source, queues: queues}
}

// room returns how many more records the service would finish soon, beyond those that already wait
// in the chain's inputs and replay queue. It may be negative.
func (q *callQueue) room() int {
	queued := q.chain.aheadRecords.Load()
	for i := range q.chain.inputs {
		queued += q.chain.inputs[i].channel.Records()
	}
	return q.step.Room() - int(queued)
}

func (in *intake) leastRoom() int {
	room := math.MaxInt
	for i := range in.queues {
		room = min(room, in.queues[i].room())
	}
	return room
}

// admit reports whether the source may be polled, which it may unless a service has no room. It
// limits the next batch to that room or to in.stride, whichever is greater, and to no more records
// than the parameter most.
func (in *intake) admit(most int) bool {
	if in == nil {
		return true
	}

	in.room = in.leastRoom()
	if in.room <= 0 {
		in.stride = 0
		return false
	}

	in.size = min(most, max(in.room, in.stride))
	in.source.Limit(in.size)
	return true
}

// processed notes that an admitted batch with the given number of records has passed chain 0. If
// the batch was full and has left over half of the room, few of its records have reached a service.
// The next batch may then be twice as large.
func (in *intake) processed(records int) {
	if in != nil && records >= in.size && in.leastRoom() > in.room/2 {
		in.stride = 2 * records
	}
}

// waitsFor reports whether the sources wait for the service of c. If c is nil, it reports whether
// they wait for any service.
func (in *intake) waitsFor(c *chain) bool {
	return in != nil && slices.ContainsFunc(in.queues, func(q callQueue) bool {
		return (c == nil || c == q.chain) && q.room() <= 0
	})
}
