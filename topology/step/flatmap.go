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

// FlatMap makes a record of each element of the list that an expression yields; null yields none,
// and neither does a tombstone without a result. Key, headers and timestamp are those of the record
// that it came from.
type FlatMap struct {
	// Validator is nil if the records need no validation.
	Validator *Validator

	frame  *expression.Frame
	list   *expression.Program
	format format.Format
	reject Reject
	// shortcut may be nil.
	shortcut Expander
	out      []record.Record
	buf      []byte
}

// NewFlatMap returns the operator. f is the format of the elements.
func NewFlatMap(frame *expression.Frame, list *expression.Program, f format.Format, reject Reject) *FlatMap {
	return &FlatMap{frame: frame, list: list, format: f, reject: reject}
}

// Expander appends the results of r to out. If it reports false, the operator evaluates its list instead.
// It is for Weir's compiler.
type Expander func(r *record.Record, out []record.Record) (_ []record.Record, ok bool)

// Unwrap returns the frame, the expression and the format of m. It is for Weir's compiler.
func (m *FlatMap) Unwrap() (*expression.Frame, *expression.Program, format.Format) {
	return m.frame, m.list, m.format
}

// With returns an operator that first tries shortcut for each valid record, which its frame has loaded.
// It is for Weir's compiler.
func (m *FlatMap) With(shortcut Expander) *FlatMap {
	other := NewFlatMap(m.frame, m.list, m.format, m.reject)
	other.Validator, other.shortcut = m.Validator, shortcut
	return other
}

// Process implements topology.Operator. A record whose list has one bad element is rejected whole.
func (m *FlatMap) Process(b *record.Batch) error {
	_, err := m.ProcessPart(b, math.MaxInt)
	return err
}

// ProcessPart implements topology.Parted. The elements of one record are in the same part.
func (m *FlatMap) ProcessPart(b *record.Batch, bytes int) (rest []record.Record, err error) {
	m.out = m.out[:0]
	in, done := b.Records, 0
	for ; done < len(in) && bytes > 0; done++ {
		r := &in[done]
		before := len(m.out)
		if cause := m.expand(b, r); cause != nil {
			m.out = m.out[:before]
			if err := Refuse(m.reject, r, cause); err != nil {
				return nil, err
			}
		}
		for i := before; i < len(m.out); i++ {
			bytes -= len(r.Key) + len(m.out[i].Value) + record.Overhead(1, len(r.Headers))
		}
	}

	clear(in[:done])
	if done < len(in) {
		b.Records, m.out = m.out, nil
		return in[done:], nil
	}
	b.Records, m.out = m.out, in
	return nil, nil
}

func (m *FlatMap) expand(b *record.Batch, r *record.Record) (err error) {
	defer Recover(&err)
	if err := m.Validator.Validate(r); err != nil {
		return err
	}
	m.frame.Load(r)
	if m.shortcut != nil {
		if out, ok := m.shortcut(r, m.out); ok {
			m.out = out
			return nil
		}
	}

	v, err := m.list.Eval(m.frame)
	if err != nil && r.Value == nil {
		return nil
	}
	if err != nil || v.IsNull() {
		return err
	}
	if v.Kind() != row.IsJSON || v.Text()[0] != '[' {
		return fmt.Errorf("the expression yields a value of type %s, want a list", v.Kind())
	}
	return lazyjson.Elements(v.Text(), func(raw []byte) error {
		element, err := row.FromJSON(raw)
		if err == nil && !m.list.Canonical() {
			element, err = element.Rounded()
		}
		if err != nil {
			return err
		}
		next := *r
		if next.Value, m.buf, err = encodeOne(b, element, m.format, m.buf); err != nil {
			return err
		}
		m.out = append(m.out, next)
		return nil
	})
}

// Barrier implements topology.Operator: nothing is held back.
func (m *FlatMap) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	return false, nil
}
