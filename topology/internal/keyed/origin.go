package keyed

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/btree"
)

// Operators downstream sort results by due time and then by origin; see record.Stamp. The origin of
// a result begins with one of the bytes below, and ends with the key of the call and the number of
// the result within that call. It needs no stored counter, because it names the cause.
//
// The results of one key sort in the order in which they were emitted. That also holds after an
// upgrade: the origins that earlier releases have stored begin with the key, and no text begins
// with one of these bytes.
const (
	// byRecord is followed by the origin of the record.
	byRecord byte = 0xfd + iota
	// byTimer is followed by the key, the time, the class and the tag of the timer.
	byTimer
	// byRecordTimer is followed by the due time and the origin of the record that called SetRecordTimer.
	byRecordTimer
)

// Origin appends the origin of the record of the call. It orders records of the same due time.
func (c *Call) Origin(dst []byte) []byte {
	if c.order == nil {
		return c.cause.AppendOrigin(dst, c.op.ctx.Sources)
	}
	return append(dst, c.order[1:]...)
}

// resultOrigin returns the origin of the next result.
func (c *Call) resultOrigin() []byte {
	o := c.op
	b := o.origin[:0]
	switch {
	case c.cause != nil:
		b = btree.AppendTerminated(c.Origin(append(b, byRecord)), c.Key)
	case len(c.setBy) > 0:
		b = btree.AppendTerminated(append(append(b, byRecordTimer), c.setBy...), c.Key)
	default:
		b = record.AppendTime(btree.AppendTerminated(append(b, byTimer), c.Key), c.Time)
		b = btree.AppendTerminated(b, c.order)
	}
	o.origin = binary.BigEndian.AppendUint32(b, c.emitted)
	return o.origin
}
