package stage

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/squeeze"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The stage Rows squeezes the JSON rows of a source and the typed results of a join, which make up
// most of a job's state; see package squeeze. A flag marks each such entry. So squeezed and whole
// rows can share a table, and a row that was stored whole is squeezed at its next change.

// namesTable has, for each key group, a list with the templates of its JSON rows. The name sorts
// before rowsTable, so a walk through the entries meets each template before the rows that need it.
const namesTable = "names"

// rowReader decodes the entries of rowsTable, and expands their rows.
type rowReader struct {
	templates *squeeze.Templates
	row       []byte
}

func newRowReader() *rowReader { return &rowReader{templates: new(squeeze.Templates)} }

// read decodes the entry of a key. The result shares the memory of stored, and is valid until the
// next call.
func (r *rowReader) read(key, stored []byte) (storedRow, error) {
	s, err := readRow(stored)
	if err != nil || !s.squeezed {
		return s, err
	}
	if r.row == nil {
		r.row = []byte{} // an empty row differs from no row
	}
	if r.row, err = squeeze.Expand(r.row[:0], key, s.row, r.templates); err != nil {
		return s, step.Fatal(err)
	}

	s.row, s.squeezed = r.row[:len(r.row):len(r.row)], false
	if !s.pending {
		s.emitted = s.row
	}
	return s, nil
}

// next takes all entries of the stage, in the order of their tables. It decodes those of rowsTable
// as read does, and reports false for the others.
func (r *rowReader) next(e verb.Entry) (s storedRow, isRow bool, err error) {
	switch e.Table {
	case namesTable:
		err = r.templates.Read(e.Value)
	case rowsTable:
		s, err = r.read(e.Key, e.Value)
	}
	return s, e.Table == rowsTable, err
}

// squeezer squeezes the rows of a running stage. The zero value leaves them whole.
type squeezer struct {
	// slots is nil unless the stage squeezes typed rows.
	slots *squeeze.Slots
	// ofJSON is true if it squeezes JSON rows. names is namesTable, and listed has for each key group
	// a template that its list is known to have.
	ofJSON  bool
	objects squeeze.Objects
	names   verb.Table
	listed  []*squeeze.Template
	row     []byte
}

// Squeeze makes the operator of a stage Rows squeeze the rows that it stores, which have the given
// shape. Typed rows are squeezed after any operator, and JSON only after a source.
func Squeeze(stage verb.Operator, in *format.Shape) {
	o, ok := stage.(*rowsOperator)
	switch {
	case !ok:
	case in.Format == format.Row:
		o.handler.squeezer.slots = squeeze.NewSlots(in.Fields)
	case in.Format == format.JSON && o.handler.ofSource:
		o.handler.squeezer.ofJSON = true
	}
}

// openNames reads the templates of the subtask's key groups.
func (q *squeezer) openNames(ctx *verb.Context) (err error) {
	if q.names, err = ctx.Table(namesTable); err != nil {
		return err
	}
	q.listed = make([]*squeeze.Template, ctx.Groups)
	for group := range record.KeyGroup(ctx.Groups) {
		if !ctx.Owns(group) {
			continue
		}
		list, _, err := q.names.Get(group, nil)
		if err == nil {
			err = q.objects.Known.Read(list)
		}
		if err != nil {
			return step.Fatal(err)
		}
	}
	return nil
}

// squeeze returns the squeezed form of the row of a key, which is valid until the next call. It
// returns nil if the row is to be stored whole.
func (q *squeezer) squeeze(group record.KeyGroup, key, row []byte) ([]byte, error) {
	var ok bool
	var template *squeeze.Template
	switch {
	case row == nil:
	case q.slots != nil:
		q.row, ok = q.slots.Append(q.row[:0], key, row)
	case q.ofJSON:
		q.row, template = q.objects.Append(q.row[:0], key, row)
	}

	switch {
	case template != nil && q.listed[group] != template:
		return q.row, q.list(group, template)
	case template != nil || ok:
		return q.row, nil
	}
	return nil, nil
}

// list adds a template to the list of a key group, unless that has it already.
func (q *squeezer) list(group record.KeyGroup, template *squeeze.Template) error {
	stored, _, err := q.names.Get(group, nil)
	if err != nil {
		return err
	}
	if list := template.AddTo(stored); !bytes.Equal(list, stored) {
		err = q.names.Put(group, nil, list)
	}
	if err == nil {
		q.listed[group] = template
	}
	return err
}
