package keyed

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
)

// Operators downstream sort results by due time and then by origin; see record.Stamp. The origin of
// a result begins with one of the bytes below, and ends with the key of the call and the number of
// the result within that call. It needs no stored counter, because it names the cause.
//
// The results of one key sort in the order in which they were emitted. That also holds after an
// upgrade. Stored origins of the older form begin with the key. UTF-8 text never has bytes as high
// as these, so for a key that is text, the old origins sort before the new ones.
const (
	// byRecord is followed by the origin of the record.
	byRecord byte = 0xfd + iota
	// byTimer is followed by the key and the time of the timer, and by its order (stored.go).
	byTimer
	// byRecordTimer is followed by the due time and the origin of the record that called SetRecordTimer.
	byRecordTimer
)

// Origin appends the origin of the record of the call. It orders records of the same due time.
// For a record from the queue, the origin is in c.order, after the first byte. Any other record
// tells its origin itself.
func (c *Call) Origin(dst []byte) []byte {
	if c.order == nil {
		return c.cause.AppendOrigin(dst, c.op.ctx.Sources)
	}
	return append(dst, c.order[1:]...)
}

// stamp returns the stamp of the next result, or nil if the result needs none. The stamp has an
// origin only if the plan asks for that with ctx.Stamps. Otherwise it only carries a due time that
// a later step cannot tell from the timestamp. With ctx.LendsStamps, no reader keeps a stamp beyond
// its batch, so the stamp uses the batch's memory.
func (c *Call) stamp(timestamp, due int64) *record.Stamp {
	switch o := c.op; {
	case o.ctx.Stamps && o.ctx.LendsStamps:
		return c.Batch.LendStamp(due, c.appendResultOrigin(c.Batch.Alloc(c.resultOriginBound())[:0]))
	case o.ctx.Stamps:
		o.origin = c.appendResultOrigin(o.origin[:0])
		return o.stamps.New(due, o.origin)
	// If this operator is the stage that sorts the input of a verb, that verb may read the due time.
	case o.ctx.Timed && due > timestamp:
		return o.stamps.New(due, nil)
	// A TTL here or downstream is measured in due times. The result of a carried record also needs
	// its due time, because later steps recognize it by the marker carriedDue.
	case o.ctx.Pace.TTL > 0 && due != timestamp, due == carriedDue:
		return o.stamps.New(due, nil)
	}
	return nil
}

// resultOriginBound returns the most bytes that appendResultOrigin adds. The two must change
// together, because stamp allocates only this many bytes for the origin.
func (c *Call) resultOriginBound() int {
	// btree.AppendTerminated at most doubles a text, and adds two bytes. Each origin also has one
	// leading byte and four for the number of the result. The time of a timer takes eight.
	terminated := func(text []byte) int { return 2*len(text) + 2 }
	size := 1 + terminated(c.Key) + 4
	switch {
	case c.cause == nil:
		return size + max(len(c.setBy), 8+terminated(c.order))
	case c.order == nil:
		return size + c.cause.OriginSize(c.op.ctx.Sources)
	}
	return size + len(c.order)
}

// appendResultOrigin appends the origin of the next result. c.cause is the record of the call, and
// nil for a timer. For a timer from SetRecordTimer, c.setBy has the due time and the origin of the
// record that set it.
func (c *Call) appendResultOrigin(b []byte) []byte {
	switch {
	case c.cause != nil:
		b = btree.AppendTerminated(c.Origin(append(b, byRecord)), c.Key)
	case len(c.setBy) > 0:
		b = btree.AppendTerminated(append(append(b, byRecordTimer), c.setBy...), c.Key)
	default:
		b = record.AppendTime(btree.AppendTerminated(append(b, byTimer), c.Key), c.Time)
		b = btree.AppendTerminated(b, c.order)
	}
	return binary.BigEndian.AppendUint32(b, c.emitted)
}
