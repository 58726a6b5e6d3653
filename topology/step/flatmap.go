package step

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// FlatMap evaluates an expression that yields a list, and makes a record of each element. Each result
// has the key, the headers and the timestamp of the input record. There are no results if the
// expression yields null, or if it fails on a tombstone.
type FlatMap struct {
	// Validator is nil if the records need no validation.
	Validator *Validator

	frame  *expression.Frame
	list   *expression.Program
	format format.Format
	reject Reject
	// appendRow is set for format.Row.
	appendRow func(dst, object []byte) ([]byte, error)
	// shortcut is a faster way to the same results, which the compiler may add with With. It may be
	// nil.
	shortcut expander
	// out collects the results of a call, and then changes places with the batch's list of records.
	out []record.Record
	buf []byte
}

// NewFlatMap returns the operator. f is the format of the elements.
func NewFlatMap(frame *expression.Frame, list *expression.Program, f format.Format, reject Reject) *FlatMap {
	return &FlatMap{frame: frame, list: list, format: f, reject: reject}
}

// EmitRows makes m emit the row that appendRow makes of each element.
func (m *FlatMap) EmitRows(appendRow func(dst, object []byte) ([]byte, error)) {
	m.format, m.appendRow = format.Row, appendRow
}

// expander appends the results of r to out. If it reports false, the operator evaluates its list instead.
// written counts the bytes that it has allocated in the batch, also for results that it has discarded.
type expander func(r *record.Record, out []record.Record) (_ []record.Record, written int, ok bool)

// Unwrap returns the frame, the expression and the format of m.
func (m *FlatMap) Unwrap() (*expression.Frame, *expression.Program, format.Format) {
	return m.frame, m.list, m.format
}

// With returns a copy of m that first tries shortcut for each record. When shortcut is called, the
// record has been validated and is loaded in the frame. With is for Weir's compiler.
func (m *FlatMap) With(shortcut expander) *FlatMap {
	other := NewFlatMap(m.frame, m.list, m.format, m.reject)
	other.Validator, other.appendRow, other.shortcut = m.Validator, m.appendRow, shortcut
	return other
}

// Process implements verb.Operator. A record whose list has one bad element is rejected whole.
func (m *FlatMap) Process(b *record.Batch) error {
	_, err := m.ProcessPart(b, math.MaxInt)
	return err
}

// ProcessPart implements topology.Parted. It expands records until their results reach the budget
// in bytes, and returns the records that it has not reached. The elements of one record are never
// divided between two calls.
func (m *FlatMap) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	m.out = m.out[:0]
	in, done := b.Records, 0
	for ; done < len(in) && bytes > 0; done++ {
		r := &in[done]
		before := len(m.out)
		written, cause := m.expand(b, r)
		if cause != nil {
			m.out = m.out[:before]
			if err := Refuse(m.reject, r, cause); err != nil {
				return nil, err
			}
		}

		size := 0
		for i := before; i < len(m.out); i++ {
			size += len(r.Key) + len(m.out[i].Value) + record.Overhead(1, len(r.Headers))
		}
		bytes -= max(size, written)
	}

	clear(in[:done])
	if done < len(in) {
		b.Records, m.out = m.out, nil
		return in[done:], nil
	}
	b.Records, m.out = m.out, in
	return nil, nil
}

// expand validates r and adds its results to m.out, by the shortcut if that succeeds. written is
// the number of bytes that the shortcut has allocated in the batch, or 0 without one.
func (m *FlatMap) expand(b *record.Batch, r *record.Record) (written int, err error) {
	defer Recover(&err)
	if err := m.Validator.Validate(r); err != nil {
		return 0, err
	}

	m.frame.Load(r)
	if m.shortcut == nil {
		return 0, m.evaluate(b, r)
	}

	out, written, ok := m.shortcut(r, m.out)
	if !ok {
		return written, m.evaluate(b, r)
	}
	m.out = out
	return written, nil
}

// evaluate adds a result for each element in the list of the loaded record r.
func (m *FlatMap) evaluate(b *record.Batch, r *record.Record) error {
	v, err := m.list.Eval(m.frame)
	// A tombstone has no fields, so a failure of the expression is expected and yields no result.
	if err != nil && r.Value == nil {
		return nil
	}
	if err != nil || v.IsNull() {
		return err
	}
	if v.Kind() != row.IsJSON || v.Text()[0] != '[' {
		return fmt.Errorf("the expression yields a value of type %s, want a list", v.Kind())
	}
	return lazyjson.Elements(v.Text(), func(raw []byte) (err error) {
		next := *r
		if next.Value, err = m.encode(b, raw); err == nil {
			m.out = append(m.out, next)
		}
		return err
	})
}

// encode returns the value for the JSON of an element, in the memory of b.
func (m *FlatMap) encode(b *record.Batch, raw []byte) (value []byte, err error) {
	if m.appendRow != nil {
		m.buf, err = m.appendRow(m.buf[:0], raw)
		return format.Copy(b, m.buf), err
	}

	element, err := row.FromJSON(raw)
	// A legacy program must keep the earlier key form (see Rekey). In that form, a float is written
	// from its rounded value, and not with the digits that it had in the input.
	if err == nil && !m.list.Canonical() {
		element, err = element.Rounded()
	}
	if err == nil {
		value, m.buf, err = encodeOne(b, element, m.format, m.buf)
	}
	return value, err
}

// Barrier implements verb.Operator: nothing is held back.
func (m *FlatMap) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	return false, nil
}
