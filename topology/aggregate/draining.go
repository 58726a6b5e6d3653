package aggregate

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// drainedAtOnce is the number of leftovers in one part of the results.
const drainedAtOnce = 64

// draining is an Operator after an edit that has removed a TTL or a stage. It adds the records that
// were waiting before any other record, and before its first checkpoint.
type draining struct {
	operator  *Operator
	leftovers *keyed.Leftovers
}

// withLeftovers returns o itself if its state has no records.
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

// ProcessPart implements topology.Parted.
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
