package keyed

import "github.com/weirstream/weir/record"

// FinalSide is the record.Record.Side of a result which declares that the current row of its key is
// final. The stage that stores the rows turns it into a final change, and ignores its value.
const FinalSide = 1

// EmitFinal declares that the last result of the call's key is final.
func (c *Call) EmitFinal() { c.EmitTo(FinalSide, c.Blank()) }

// Forward emits the record of the call with its own value and side.
func (c *Call) Forward() {
	c.Pass(c.cause.Value)
	c.op.out[len(c.op.out)-1].Side = c.cause.Side
}

// NoteFinal tells an operator without event time that the record of the call is a final change.
// Timers there normally wait for a record with a later timestamp (estimate.go). A final change
// proves that the input has got beyond c.Time, so a timer for that time needs only the watermark.
func (c *Call) NoteFinal() { c.op.newest = max(c.op.newest, min(c.Time, record.MaxTime)+1) }
