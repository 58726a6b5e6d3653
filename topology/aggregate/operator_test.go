package aggregate

import (
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file builds an operator without the compiler, over tables that a test can inspect.

// Table is the keyed state that the operator needs. verb.Table documents the methods.
type Table interface {
	Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error)
	Get(group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	Put(group record.KeyGroup, key, value []byte) error
	Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int
	Expire(before int64)
	Changed(group record.KeyGroup, f func(key, value []byte) error) error
}

// Column is one call of an aggregate function, and the name of its result.
type Column struct {
	Name     string
	Function Function
	// Argument is nil for count().
	Argument *expression.Program
	// Parameter is the number after the argument of percentile and collect, and otherwise empty.
	Parameter string
}

// shared returns the column as package accumulate has it.
func (c Column) shared() accumulate.Column {
	return accumulate.Column{
		Name: c.Name, Function: accumulate.Function(c.Function), Argument: c.Argument, Parameter: c.Parameter,
		Exact: c.Function == PercentileCont,
	}
}

// Schema returns the columns of the resulting rows.
func Schema(columns []Column) row.Schema {
	var s row.Schema
	for _, c := range columns {
		s.Columns = append(s.Columns, row.Column{Name: c.Name, Type: c.shared().Type()})
	}
	return s
}

// Options are what an operator is built from.
type Options struct {
	Columns []Column
	// Schema describes the result rows; see the function Schema. Columns marked Unread are pruned.
	Schema row.Schema
	// Frame is the environment in which the Argument of each column is evaluated.
	Frame *expression.Frame
	// OnCheckpoint emits the last row of each key at a checkpoint, instead of a row for every record.
	OnCheckpoint bool
	// Group returns the key group of a record.
	Group func(*record.Record) record.KeyGroup
	// Open opens a table by name.
	Open func(name string) (Table, error)
	// Groups is the number of key groups.
	Groups int
	// Lifetime is the state TTL, or nil for none. It requires Now and Owns. Owns reports whether a
	// key group belongs to this subtask.
	Lifetime *Lifetime
	Owns     func(record.KeyGroup) bool
	Now      func() time.Time
	// Timed is true if the input has event time, and thus a real watermark. Otherwise a TTL by
	// event time uses a watermark that is estimated from Kafka timestamps; see expiring.go.
	Timed bool
	// Reject applies the on_error policy.
	Reject step.Reject
	// Validator is nil if the records need no validation.
	Validator *step.Validator
}

// context converts the options to the verb.Context that the operator gets in a compiled pipeline,
// so that New can share the code of the verb.
func (o *Options) context() *verb.Context {
	return &verb.Context{
		Frame: o.Frame, Output: o.Schema, Group: o.Group, Groups: o.Groups, Owns: o.Owns, Now: o.Now,
		Timed: o.Timed, Reject: o.Reject, Table: o.table,
		Validator: func() *step.Validator { return o.Validator },
	}
}

// table opens a table with o.Open, and adds a failing Delete if the table lacks that method.
func (o *Options) table(name string) (verb.Table, error) {
	t, err := o.Open(name)
	if whole, ok := t.(verb.Table); ok {
		return whole, err
	}
	return withoutDelete{t}, err
}

// withoutDelete makes a Table a verb.Table. The operator deletes a key only when its row becomes
// final, which Options cannot ask for, so Delete is never needed.
type withoutDelete struct{ Table }

// Delete implements verb.Table.
func (withoutDelete) Delete(record.KeyGroup, []byte) error {
	return errors.New("the table cannot delete a key; give it the method Delete of verb.Table")
}

// New returns the operator for one subtask without the compiler, so it supports neither formulas nor
// final rows. A compiled pipeline builds its operator in compileVerb.
func New(o Options) (*Operator, error) {
	var columns accumulate.Columns
	for _, c := range o.Columns {
		columns = append(columns, c.shared())
	}
	f, err := newFold(o.context(), LayoutOf(o.Columns, o.OnCheckpoint, o.Lifetime), columns, nil)
	if err != nil {
		return nil, err
	}

	operator := newOperator(f)
	if o.Lifetime.counts(EventTime) {
		operator.expiring, err = newExpiring(f, nil)
	}
	return operator, err
}

// RecordKey returns the key of the records that an entry of a table belongs to, which decides on its key group.
func RecordKey(table string, key []byte) ([]byte, error) {
	if !isSeenTable(table) {
		return key, nil
	}
	recordKey, _, ok := verb.SplitKey(key)
	if !ok {
		return nil, fmt.Errorf("table %s has the key %q, which does not contain a record key", table, key)
	}
	return recordKey, nil
}

// LayoutOf describes the state of columns. The other arguments are those of NewLayout.
func LayoutOf(columns []Column, onCheckpoint bool, life *Lifetime) *Layout {
	l := NewLayout(onCheckpoint, life)
	for _, c := range columns {
		l.Fields = append(l.Fields, Field(c.shared().Field()))
	}
	return l
}
