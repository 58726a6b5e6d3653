// Package overtaken has the step that drops each record which a later one of its key and partition
// has overtaken. It stands before an upsert, where the later record has replaced the row already.
// Package position compares the records.
//
// The step also remembers a tombstone, so that an earlier record cannot bring its row back. No result
// is computed from its state, which any edit may therefore keep or drop.
package overtaken

import (
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// An entry of marksTable is an expiry.Use, followed by the marks of its key. horizonTable has the
// expiry.Mark of each key group.
const marksTable, horizonTable = "marks", "horizon"

// Tables describes the state of the step.
func Tables() []verb.TableSpec {
	return []verb.TableSpec{
		{Name: marksTable},
		{Name: horizonTable, Keys: verb.GroupKey, Merge: expiry.EarlierMark},
	}
}

// Retention tells how long the marks of a key stay after its last record.
type Retention struct {
	Period time.Duration
	// ByWatermark measures Period by the watermark, which cannot pass a record that is still in the
	// job. An input without a watermark leaves only the time for which the job has run.
	ByWatermark bool
}

// leastUptime is the least Period that is not measured by the watermark. It must exceed the time for
// which backpressure can delay one subtask.
const leastUptime = time.Minute

// operator implements verb.Timed.
type operator struct {
	*step.Each
	ctx       *verb.Context
	positions *position.Reader
	table     verb.Table
	horizon   *expiry.Horizon
	// uptime is nil with Retention.ByWatermark.
	uptime    *expiry.Uptime
	watermark int64
	entry     []byte
}

// New returns the step of one subtask.
func New(ctx *verb.Context, positions *position.Reader, keep Retention) (_ verb.Operator, err error) {
	o := &operator{ctx: ctx, positions: positions, watermark: record.NoTime}
	o.Each = step.NewEach(dropper{o}, ctx.Reject)
	if o.table, err = ctx.Table(marksTable); err != nil {
		return nil, err
	}

	if !keep.ByWatermark {
		keep.Period = max(keep.Period, leastUptime)
	}
	ttl := expiry.TTL{Millis: keep.Period.Milliseconds(), Timed: keep.ByWatermark}
	if o.horizon, err = expiry.OpenHorizon(ctx, horizonTable, ttl, []verb.Table{o.table}); err != nil {
		return nil, err
	}
	if !keep.ByWatermark {
		o.uptime = expiry.NewUptime(o.horizon, ctx.Now)
	}
	return o, nil
}

// Advance implements verb.Timed.
func (o *operator) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	if w.Time <= record.MaxTime {
		o.watermark = w.Time
	}
	o.horizon.Pass(w.Time)
	return verb.Progress{Watermark: w}, nil
}

// Barrier implements verb.Operator. It lets the store drop the expired marks.
func (o *operator) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	if o.uptime != nil {
		return false, o.uptime.Step()
	}
	return false, o.horizon.Store()
}

// usedAt returns the time from which the period of r's key counts.
func (o *operator) usedAt(group record.KeyGroup, r *record.Record) int64 {
	switch {
	case o.uptime != nil:
		return o.uptime.Now(group)
	case r.Due() <= 0:
		return max(o.watermark, o.ctx.Now().UnixMilli())
	}
	return max(o.watermark, min(r.Due(), record.MaxTime))
}

// dropper is the step.Func of the operator.
type dropper struct{ *operator }

// Ahead implements step.Ahead.
func (d dropper) Ahead(records []record.Record) int { return d.table.Warm(records, d.ctx.Group) }

// Apply implements step.Func. An expired entry that the store still has may count, because it is
// still true.
func (d dropper) Apply(_ *record.Batch, r *record.Record) (bool, error) {
	if r.Key == nil { // the record replaces no row
		return true, nil
	}
	group := d.ctx.Group(r)
	stored, _, err := d.table.Get(group, r.Key)
	if err != nil {
		return false, step.Fatal(err)
	}

	at := max(d.usedAt(group, r), d.horizon.Since(group))
	var marks []byte
	if len(stored) >= expiry.UseSize {
		at, marks = max(at, expiry.ReadUse(stored).Kept), stored[expiry.UseSize:]
	}
	entry, overtaken := d.positions.Of(r).Advance(append(d.entry[:0], make([]byte, expiry.UseSize)...), marks)
	d.entry = entry
	if overtaken {
		return false, nil
	}
	expiry.Use{Kept: at, Last: at}.Put(entry)
	return true, step.Fatal(d.table.Put(group, r.Key, entry))
}
