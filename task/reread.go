package task

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Reread holds input records of one partition that were read from Kafka again, because an edited
// pipeline cannot use the in-flight records that were made from them. The field Stamp of each
// record has the due time that the record got when it was first read.
type Reread struct {
	Records []record.Record
	// Skipped has the targets in chain 0 that must not get the records again, because they
	// processed them before the checkpoint.
	Skipped map[topology.Target]bool
}

// rereads are processed before the first barrier and the first watermark, whatever the backpressure.
// No checkpoint therefore has to store them. The restored in-flight records limit their number.
type rereads struct {
	left []Reread
	// current is nil unless a batch is passing chain 0.
	current *Reread
}

func (r *rereads) skips(t topology.Target) bool { return r.current != nil && r.current.Skipped[t] }

// next passes one batch through chain 0, unless its decoder is not ready.
func (r *rereads) next(s *Subtask) (worked bool, err error) {
	first := r.left[0]
	at := record.SourcePartition{Source: first.Records[0].Source, Partition: first.Records[0].Partition}
	if s.gate != nil {
		if op := s.gate.behind(at.Source); op != nil && !op.Ready(first.Records) {
			return false, nil
		}
	}

	r.left[0] = Reread{}
	r.left = r.left[1:]
	r.current = &first
	defer func() { r.current = nil }()

	s.activity.read(s.seen) // the job is not idle: the results and the changed state need a checkpoint
	return true, s.deliver(0, s.opts.Plan.Sources[at.Source].Out, &record.Batch{Records: first.Records, At: at})
}

// connectClock lets an operator pass its records to the source clock, which assigns due times and
// advances the watermarks. That clock has seen the reread records before, and has moved on since.
// They are therefore not passed to it, and keep their former due times. That holds for both calls:
// Stamp, and Early, which reports an event time that is ahead of the record's Kafka timestamp.
func connectClock(s *Subtask, ctx *topology.OperatorContext) {
	clock := s.stats.clock
	ctx.Stamp, ctx.Early = clock.Stamp, clock.Early
	if len(s.rereads.left) == 0 {
		return
	}

	// A record without a Stamp is due at its Timestamp. A reread record therefore keeps its Stamp
	// only if it has an event time that is earlier than its former due time. Otherwise that due
	// time becomes its Timestamp.
	ctx.Stamp = func(r *record.Record, hasTime bool) {
		if s.rereads.current == nil {
			clock.Stamp(r, hasTime)
		} else if due := r.Due(); !hasTime || r.Timestamp >= due {
			r.Timestamp, r.Stamp = due, nil
		}
	}
	ctx.Early = func(r *record.Record, eventTime int64) {
		if s.rereads.current == nil {
			clock.Early(r, eventTime)
		}
	}
}
