package keyed

import "github.com/weirstream/weir/record"

// PassAs emits the record of the call with another key and value, and with its own due time.
func (c *Call) PassAs(key, value []byte) {
	c.Pass(value)
	o := c.op
	result := &o.out[len(o.out)-1]
	o.outBytes += len(key) - len(result.Key)
	result.Key, result.Group = key, record.NoGroup
}

// LastResult returns the result that the call has just emitted. It is valid until the next one.
func (c *Call) LastResult() *record.Record { return &c.op.out[len(c.op.out)-1] }
