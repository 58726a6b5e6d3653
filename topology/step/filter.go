package step

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/fastpath"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// Filter keeps the records for which a condition is true. A tombstone on which the condition cannot
// be evaluated is dropped without an error.
type Filter struct {
	Frame     *expression.Frame
	Condition *expression.Program
}

// Apply implements Func.
func (f *Filter) Apply(_ *record.Batch, r *record.Record) (bool, error) {
	f.Frame.Load(r)
	v, err := f.Condition.Eval(f.Frame)
	if r.Value == nil && (err != nil || v.Kind() != row.IsBool) {
		return false, nil //nolint:nilerr // see above
	}
	if err != nil {
		return false, err
	}
	if v.Kind() != row.IsBool {
		return false, fmt.Errorf("the condition is of type %s, want bool", v.Kind())
	}
	return v.Bool(), nil
}

// Rekey sets the key of records to the text of an expression: strings as they are, numbers as in
// JSON. A null key is an error, except for a tombstone, which is dropped unless Deletes is set.
//
// Numbers, objects and lists are written in canonical form, so that equal values give equal keys. The
// exception is a legacy program, which is an expression that follows the rules of key form 0. It
// keeps that form, so that its keys still match those in the stored state.
type Rekey struct {
	Frame *expression.Frame
	Key   *expression.Program
	// Deletes is true if the tombstones must reach a destination, whose rows they delete.
	Deletes bool
	buf     []byte
}

var errNoKey = errors.New("the key is null")

// ErrKeylessTombstone is the error of a tombstone that cannot tell a destination which row to delete.
var ErrKeylessTombstone = errors.New("a tombstone lacks the fields from which the key is computed, so its row would " +
	"stay in the destination; compute the key from the record's key, give the source table: true, " +
	"or, if tombstones must delete nothing, drop them first with filter: value != nil")

// Apply implements Func.
func (k *Rekey) Apply(b *record.Batch, r *record.Record) (bool, error) {
	// A backfill also deletes those keys of a sink's topic that no row of the table can have any
	// more. Package backfill calls them retired. Such a tombstone comes from no source, and carries
	// the key of the topic behind a prefix, so no expression is needed.
	if r.Value == nil && r.Source < 0 {
		if _, key, retired := backfill.CutRetired(r.Key); retired {
			r.Key, r.Group = key, record.NoGroup
			return true, nil
		}
	}

	k.Frame.Load(r)
	v, err := k.Key.Eval(k.Frame)
	if r.Value == nil && (err != nil || v.IsNull()) {
		if k.Deletes {
			return false, ErrKeylessTombstone
		}
		return false, nil // the tombstone lacks the fields of the new key
	}
	if err != nil {
		return false, err
	}
	switch v.Kind() {
	case row.Null:
		return false, errNoKey
	case row.IsString:
		// The text points into the record or was allocated for this result, so it needs no copy.
		if r.Key = v.Text(); r.Key == nil {
			r.Key = []byte{} // an empty key differs from a null key
		}
	default:
		appendKey := row.Value.AppendJSON
		if k.Key.Canonical() {
			appendKey = row.Value.AppendCanonical
		}
		if k.buf, err = appendKey(v, k.buf[:0]); err != nil {
			return false, err
		}
		r.Key = format.Copy(b, k.buf)
	}
	r.Group = record.NoGroup
	return true, nil
}

// Project builds a row of named expressions. A tombstone is passed on unchanged.
type Project struct {
	Frame  *expression.Frame
	Values []*expression.Program
	Schema row.Schema
	// block is the fast path, which computes all Values without the general evaluator. It leaves
	// the result for column i in registers[i]. registers is nil if the fast path is off.
	block     typed.Block
	registers []*typed.Register
	// row and buf are scratch memory for the values and the bytes of one result.
	row []row.Value
	buf []byte
}

// Apply implements Func. It compiles the fast path at the first record, and tries it first for each
// record. If the fast path gives up, the general evaluator computes the values or reports the
// error. If the fast path has computed the values but typed.Row cannot encode them, as when one needs
// a conversion, Schema.Append encodes them.
func (p *Project) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if r.Value == nil {
		return true, nil
	}
	p.Frame.Load(r)
	if len(p.row) != len(p.Values) {
		p.compile()
	}
	computed := p.registers != nil && p.block.Run()
	if computed {
		if value := typed.Row(b, &p.Schema, p.registers); value != nil {
			r.Value = value
			return true, nil
		}
	}
	err := p.evaluate(computed)
	if err != nil {
		return false, err
	}
	if p.buf, err = p.Schema.Append(p.buf[:0], p.row); err != nil {
		return false, err
	}
	r.Value = format.Copy(b, p.buf)
	return true, nil
}

// compile allocates p.row, and builds the fast path if that is turned on. A column of type Any that
// only copies a JSON member keeps the member's text, which saves parsing it.
func (p *Project) compile() {
	p.row, p.registers = make([]row.Value, len(p.Values)), nil
	fast := fastpath.Of(p.Frame)
	if fast == nil {
		return
	}
	var b typed.Builder
	for i, e := range p.Values {
		var x *typed.Register
		if p.Schema.Columns[i].Type == row.Any {
			x = fast.Verbatim(&b, e, row.Any)
		}
		if x == nil {
			x = fast.Compile(&b, e)
		}
		p.registers = append(p.registers, x)
	}
	p.block = b.Take()
}

// evaluate fills p.row for the loaded record, from the registers if they are computed.
func (p *Project) evaluate(computed bool) (err error) {
	if computed {
		for i, x := range p.registers {
			p.row[i] = x.Value
		}
		return nil
	}
	for i, e := range p.Values {
		if p.Schema.Columns[i].Type == row.Any {
			p.row[i], err = e.EvalAny(p.Frame)
		} else {
			p.row[i], err = e.Eval(p.Frame)
		}
		if err != nil {
			return columnerror.Wrap(p.Schema.Columns[i].Name, err)
		}
	}
	return nil
}

// Replace sets the value of each record to the result of one expression, in the given format. Null
// produces a tombstone. A tombstone on which the expression fails stays a tombstone.
type Replace struct {
	Frame  *expression.Frame
	Value  *expression.Program
	Format format.Format
	buf    []byte
}

// Apply implements Func.
func (p *Replace) Apply(b *record.Batch, r *record.Record) (bool, error) {
	p.Frame.Load(r)
	v, err := p.Value.Eval(p.Frame)
	if r.Value == nil && err != nil {
		return true, nil //nolint:nilerr // see above
	}
	if err != nil {
		return false, err
	}
	value, buf, err := encodeOne(b, v, p.Format, p.buf)
	if err != nil {
		return false, err // r is still unchanged, so on_error gets the original record
	}
	r.Value, p.buf = value, buf
	return true, nil
}

// encodeOne writes one value in a format, with buf as scratch memory.
func encodeOne(b *record.Batch, v row.Value, f format.Format, buf []byte) (value, scratch []byte, err error) {
	if v.IsNull() {
		return nil, buf, nil
	}
	if buf, err = format.AppendValue(buf[:0], v, f); err != nil {
		return nil, nil, err
	}
	return format.Copy(b, buf), buf, nil
}
