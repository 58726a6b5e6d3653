package inputs

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// timeReader runs the steps of a source up to the one that assigns event times.
type timeReader struct {
	source int32
	steps  []verb.Operator
	// waker is signaled when a step that waits for a schema may continue.
	waker task.Waker
	batch record.Batch
	// found is the event time of the current record, or record.NoTime.
	found int64
}

// newTimeReader requires a source with event time.
func newTimeReader(plan *topology.Plan, source int) (*timeReader, error) {
	t := &timeReader{source: int32(source), waker: task.NewWaker()}
	ctx := topology.OperatorContext{
		Groups: plan.Groups, Now: time.Now, Wake: t.waker.Wake, Stamp: t.stamp,
		TopicName: func(int32) string { return plan.Sources[source].Topic },
		// A rejected record would reach no window in the job, so it just gets no event time here.
		Reject: func(*record.Record, error) error { return nil },
	}

	// The steps before the one that assigns event times form a single line, so follow the first
	// output.
	for out := plan.Sources[source].Out; ; {
		step := &plan.Steps[out[0].Index]
		operator, err := step.New(ctx)
		if err != nil {
			return nil, err
		}

		t.steps = append(t.steps, operator)
		if step.Role == topology.RoleTime {
			return t, nil
		}
		out = step.Out
	}
}

// stamp is called by the step that assigns event times, and notes the time of the current record.
func (t *timeReader) stamp(r *record.Record, hasTime bool) {
	if hasTime && r.Value != nil { // windows ignore tombstones
		t.found = r.Timestamp
	}
}

// read returns the event time of a record, or record.NoTime. A nil t returns the Kafka timestamp.
func (t *timeReader) read(ctx context.Context, in *scan.Record) (int64, error) {
	if t == nil {
		return in.Timestamp.UnixMilli(), nil
	}

	r := record.Record{
		Key: in.Key, Value: in.Value, Timestamp: in.Timestamp.UnixMilli(),
		Source: t.source, Partition: in.Partition, Offset: in.Offset, Group: record.NoGroup,
	}
	for _, h := range in.Headers {
		r.Headers = append(r.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}

	t.found = record.NoTime
	t.batch.Reset()
	t.batch.Records = append(t.batch.Records, r)
	record.DropInternalHeaders(t.batch.Records)

	for _, step := range t.steps {
		if err := t.process(ctx, step); err != nil {
			return record.NoTime, err
		}
	}
	return t.found, nil
}

// process passes the batch through a step, once that step has the schemas that it needs.
func (t *timeReader) process(ctx context.Context, step verb.Operator) error {
	gate, gated := step.(topology.Gated)
	for gated && !gate.Ready(t.batch.Records) {
		select {
		case <-t.waker:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return step.Process(&t.batch)
}
