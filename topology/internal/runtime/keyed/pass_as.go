package keyed

import "github.com/weirstream/weir/record"

// PassAs is Pass with another key.
func (c *Call) PassAs(key, value []byte) {
	c.Pass(value)
	o := c.op
	result := &o.out[len(o.out)-1]
	o.outBytes += len(key) - len(result.Key)
	result.Key, result.Group = key, record.NoGroup
}
