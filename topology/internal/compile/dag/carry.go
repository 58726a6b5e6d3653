package dag

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Suppose that an aggregate by shop emits the row {n: 3} under the key "berlin", and a top ranks
// all shops under one constant key. The key change would lose the shop. With a KeyCarry, the top
// gets {n: 3, shop: "berlin"}.
//
// ../doc.go defines "top".

// KeyCarry appends the former key to each row, as its last column, when the row gets a new key. A
// row of an aggregate does not contain its key, so a verb that shows whole rows could not tell
// whose they are.
type KeyCarry struct {
	// Key reads the former key by its name. From and To are the columns without and with that key.
	Key      *expression.Program
	From, To row.Schema
}

// around wraps the key change rekey, so that each row also gets its former key. f is the frame in
// which rekey evaluates expressions. A nil k returns rekey itself.
func (k *KeyCarry) around(rekey step.Func, f *expression.Frame) step.Func {
	if k == nil {
		return rekey
	}
	return &carrier{KeyCarry: k, rekey: rekey, frame: f, values: make([]row.Value, len(k.To.Columns))}
}

// carrier is the step function that appends the former key to a row, and then changes the key.
type carrier struct {
	*KeyCarry
	rekey  step.Func
	frame  *expression.Frame
	values []row.Value
	buf    []byte
}

// Apply implements step.Func.
func (c *carrier) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	// A tombstone has no row to extend.
	if r.Value == nil {
		return c.rekey.Apply(b, r)
	}
	for i := range c.From.Columns {
		if c.values[i], err = c.From.Get(r.Value, i); err != nil {
			return false, err
		}
	}
	c.frame.Load(r)
	if c.values[len(c.values)-1], err = c.Key.Eval(c.frame); err != nil {
		return false, err
	}
	if c.buf, err = c.To.Append(c.buf[:0], c.values); err != nil {
		return false, err
	}
	// The key expression is compiled for the old columns, so it runs before the value is replaced.
	keep, err = c.rekey.Apply(b, r)
	if keep && err == nil {
		r.Value = format.Copy(b, c.buf)
	}
	return keep, err
}
