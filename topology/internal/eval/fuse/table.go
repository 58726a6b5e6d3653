package fuse

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A change of a table has an old and a new row, and a map must compute both. This file fuses
// consecutive maps over a table, so that each change is split into its rows and put together again
// only once, and not once for each map.

// tableStep is the operator of a step that handles both rows of each change of a table.
type tableStep interface {
	// RowOperator returns the operator for one row, or nil if the step does more than apply it.
	RowOperator() verb.Operator
	// MapChange returns a change with the result of f for each row. It returns nil if f does, or if both
	// results are equal.
	MapChange(b *record.Batch, change []byte, f func(row []byte) []byte) []byte
}

// pauseBatches is the number of batches that take the general path after one with many unusual changes.
const pauseBatches = 32

// TableRun is a Run of maps over a table. A change is dropped by the first map that gives equal
// results for its old and its new row. The fused loop sees only the last results, and cannot tell
// which step's count must show the drop. It therefore treats such a change as unusual.
type TableRun struct {
	*Run
	table tableStep
	// operators are those of the steps.
	operators []verb.Operator
	// paused is the number of batches that take the general path, with the current one.
	paused int
	// current is a copy of the record being processed, with the old or the new row as its value.
	current record.Record
	// rowFunc holds the method value mapRow, so that it is allocated only once.
	rowFunc func(row []byte) []byte
}

// StartTable returns a run whose first step is op, a map over a table. It returns nil if op cannot
// be fused.
func StartTable(op verb.Operator) *TableRun {
	table, _ := op.(tableStep)
	r := &TableRun{Run: new(Run), table: table}
	r.rowFunc = r.mapRow
	if !r.Add(op) {
		return nil
	}
	return r
}

// Add makes op the next step, and reports whether it could. Only a map over a table's rows
// qualifies.
func (r *TableRun) Add(op verb.Operator) bool {
	table, ok := op.(tableStep)
	if !ok {
		return false
	}

	project, isMap := funcOf(table.RowOperator()).(*step.Project)
	r.operators = append(r.operators, op)
	return isMap && r.add(&inPlace{Operator: op}, project)
}

// Encode overrides Run.Encode, which fuses the JSON encoder of a sink into the run. It reports
// false, because that encoder takes single rows, and the results of a TableRun are changes.
func (*TableRun) Encode(verb.Operator, func(*record.Record) bool) bool { return false }

// Begin starts a batch. If fewer than three quarters of the previous batch's changes took the fused
// path, it pauses that path for pauseBatches batches, because an unusual change is computed twice.
func (r *TableRun) Begin(b *record.Batch, encode bool) {
	r.paused = max(r.paused-1, 0)
	if 4*r.fused < 3*r.kept {
		r.paused = pauseBatches
	}
	r.Run.Begin(b, encode)
}

// Step completes step n, and returns the number of its results. The call for step 0 takes each
// change through all fused steps. Every call then gives the unusual changes to step n's operator.
func (r *TableRun) Step(n int) (results int, err error) {
	if r.paused > 0 {
		err = r.operators[n].Process(r.batch)
		return len(r.batch.Records), err
	}

	for n == 0 && r.kept < len(r.batch.Records) {
		if ok, _ := r.mapChange(&r.batch.Records[r.kept]); ok { // the general path reports a panic
			r.fused++
		} else {
			r.unusual = append(r.unusual, r.kept)
		}
		r.kept++
	}

	err = r.general(r.stages[n].operator)
	return len(r.batch.Records), err
}

// mapChange takes a change through all steps. If ok is false, the record is as it was.
func (r *TableRun) mapChange(in *record.Record) (ok bool, panicked error) {
	defer step.Recover(&panicked)

	r.current = *in
	value := r.table.MapChange(r.batch, in.Value, r.rowFunc)
	if value != nil {
		in.Value = value
	}
	return value != nil, nil
}

// mapRow returns the result of all steps for a row of the current change, or nil.
func (r *TableRun) mapRow(row []byte) []byte {
	r.current.Value = row
	r.source.Load(&r.current)
	if _, ok := r.fast(&r.current); !ok {
		return nil
	}
	return r.current.Value
}

// inPlace wraps an operator that may keep the slice of its records, and has at most one result for
// each. Run.general needs the results in the slice that it has passed. So inPlace gives the
// operator a copy, and copies the results back.
type inPlace struct {
	verb.Operator
	spare []record.Record
}

// Process implements verb.Operator.
func (p *inPlace) Process(b *record.Batch) error {
	given := b.Records
	p.spare = append(p.spare[:0], given...)
	b.Records = p.spare
	err := p.Operator.Process(b)

	p.spare = b.Records
	b.Records = given[:copy(given, p.spare)]
	return err
}
