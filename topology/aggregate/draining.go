package aggregate

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An aggregate without a TTL by event time never queues records. It can still find some in its
// state after an edit. Suppose that orders were waiting to be sorted for a TTL, and the edit
// removes that TTL. Their offsets are committed, so Kafka will not deliver them again, and the
// aggregate must still count them. Such records are called leftovers.

// drainedAtOnce is the number of leftovers that one call of drain processes.
const drainedAtOnce = 64

// draining wraps an Operator that has restored leftovers. It processes them before any new record,
// and before its first checkpoint. From then on, it only passes the calls on.
type draining struct {
	operator  *Operator
	leftovers *keyed.Leftovers
}

// withLeftovers wraps o in a draining if its restored state has leftovers, and otherwise returns o.
func withLeftovers(ctx *verb.Context, o *Operator) (verb.Operator, error) {
	leftovers, err := keyed.OpenLeftovers(ctx)
	if err != nil || !leftovers.Remain() {
		return o, err
	}
	return draining{o, leftovers}, nil
}

// Process implements verb.Operator.
func (d draining) Process(b *record.Batch) error {
	if !d.leftovers.Remain() {
		return d.operator.Process(b)
	}

	arrived := b.Records
	b.Records = nil
	if err := d.leftovers.Take(b, math.MaxInt); err != nil {
		return err
	}
	b.Records = append(b.Records, arrived...)
	return d.operator.Process(b)
}

// ProcessPart implements topology.Parted. While leftovers remain, it fills b with the results of
// some of those, and returns all new records unprocessed.
func (d draining) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	if !d.leftovers.Remain() {
		return d.operator.ProcessPart(b, bytes)
	}
	rest, b.Records = b.Records, nil
	return rest, d.drain(b)
}

// Barrier implements verb.Operator.
func (d draining) Barrier(n record.CheckpointID, b *record.Batch) (more bool, err error) {
	if !d.leftovers.Remain() {
		return d.operator.Barrier(n, b)
	}
	return true, d.drain(b)
}

// drain puts the results of some leftovers into an empty batch.
func (d draining) drain(b *record.Batch) error {
	if err := d.leftovers.Take(b, drainedAtOnce); err != nil {
		return err
	}
	return d.operator.Process(b)
}
