package topology

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// keyCarry makes the key that rows had before a key change their last column. A row of an aggregate
// does not contain its key, so a verb that shows whole rows could not tell whose they are.
type keyCarry struct {
	// key reads the former key by its name.
	key      *expression.Program
	from, to row.Schema
}

// carryKey adds the named key of rows to in as a column, which the key change k then fills.
func (c *compilation) carryKey(path string, k *KeyChange, in *format.Shape) {
	if in.Format != format.Row || in.Key.Name == "" || in.Fields.Index(in.Key.Name) >= 0 {
		return
	}
	if key := c.compile(path+".key", k.scope, in.Key.Name); key != nil {
		k.carry = &keyCarry{key: key, from: in.Fields}
		in.Fields = row.Schema{Columns: append(slices.Clip(in.Fields.Columns), row.Column{Name: in.Key.Name, Type: key.Type()})}
		k.carry.to = in.Fields
	}
}

// around returns rekey, which runs in f, with the former key added to each row.
func (k *keyCarry) around(rekey step.Func, f *expression.Frame) step.Func {
	if k == nil {
		return rekey
	}
	return &carrier{keyCarry: k, rekey: rekey, frame: f, values: make([]row.Value, len(k.to.Columns))}
}

type carrier struct {
	*keyCarry
	rekey  step.Func
	frame  *expression.Frame
	values []row.Value
	buf    []byte
}

// Apply implements step.Func.
func (c *carrier) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	if r.Value == nil {
		return c.rekey.Apply(b, r)
	}
	for i := range c.from.Columns {
		if c.values[i], err = c.from.Get(r.Value, i); err != nil {
			return false, err
		}
	}
	c.frame.Load(r)
	if c.values[len(c.values)-1], err = c.key.Eval(c.frame); err != nil {
		return false, err
	}
	if c.buf, err = c.to.Append(c.buf[:0], c.values); err != nil {
		return false, err
	}
	if keep, err = c.rekey.Apply(b, r); keep && err == nil {
		r.Value = format.Copy(b, c.buf)
	}
	return keep, err
}
