package fuse

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/fastpath"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Run is a list of fused steps in one subtask. For each batch, the caller calls Begin, then Step for
// each step in order, and then Split and Finish if the batch is to be encoded.
//
// Step 0 takes the usual records through all steps. Each later call takes only the unusual records
// through one step. Only unusual records can fail, so on_error gets the failed records in the same
// order as without a Run: step by step.
type Run struct {
	builder typed.Builder
	// These belong to step 0. first is its function on the general path, and validator, which may
	// be nil, checks its input. source is its frame, and frame is the fast path of source.
	first     step.Func
	validator *step.Validator
	source    *expression.Frame
	frame     fastpath.Frame
	stages    []*stage
	// working are the stages that have an instruction or a condition.
	working []*stage
	// prunes is true if the run's only step changes the key and prunes the value.
	prunes bool
	// writer has no columns if the run has no map, and so leaves the values as they are.
	writer
	// encoder and isLocal are nil unless Encode has succeeded.
	encoder verb.Operator
	isLocal func(*record.Record) bool
	// check is nil unless the encoder refuses nulls. required has the registers of those columns.
	check    Checked
	required []*typed.Register
	progress
}

// progress describes the current batch.
type progress struct {
	batch  *record.Batch
	record *record.Record
	// encode is true if the run writes the sink's JSON for the records that stay in this subtask.
	encode bool
	// unusual has the indexes in the batch of the records that take the general path.
	unusual []int
	// kept counts the records that step 0 has left in the batch, and fused those that have taken
	// the fast path.
	kept, fused int
	// mixed is true if a record may belong to another subtask.
	mixed bool
}

// stage is one step of a run.
type stage struct {
	operator verb.Operator
	block    typed.Block
	// condition is nil unless the step is a filter. dropped counts the usual records that it has dropped.
	condition *typed.Register
	dropped   int
}

// Begin starts a batch. encode may be true only if Encode has succeeded. A lazy register may
// hold an int as JSON text, which saves work only if JSON is written again. A run without an encoder
// always writes rows, which need parsed ints, so Begin turns Lazy off for its columns, apart from
// the unparsed ones.
func (r *Run) Begin(b *record.Batch, encode bool) {
	r.progress = progress{batch: b, encode: encode, unusual: r.unusual[:0]}
	for i := range r.stages {
		r.stages[i].dropped = 0
	}
	for _, c := range r.columns {
		if r.encoder == nil && !c.unparsed {
			c.value.Lazy = false
		}
	}
}

// Fused returns the number of the batch's records that have taken the fast path.
func (r *Run) Fused() int { return r.fused }

// Step completes step n, and returns the number of its results.
func (r *Run) Step(n int) (results int, err error) {
	if n == 0 {
		err = r.stages[0].operator.Process(r.batch)
	} else {
		err = r.general(r.stages[n].operator)
	}
	return r.results(n), err
}

// results returns the number of results of step n, which has just completed. Step 0 has already
// removed the usual records that later filters drop, so those are added back.
func (r *Run) results(n int) (results int) {
	for i := n + 1; i < len(r.stages); i++ {
		results += r.stages[i].dropped
	}
	return results + len(r.batch.Records)
}

// Split moves the records of other subtasks to the end of others. Their values are rows.
func (r *Run) Split(others *record.Batch) {
	if !r.mixed {
		return
	}
	r.sift(func(one []record.Record, _ bool) bool {
		local := r.isLocal(&one[0])
		if !local {
			others.Records = append(others.Records, one[0])
		}
		return local
	})
}

// Finish completes the step of the encoder.
func (r *Run) Finish() (err error) {
	if r.check == nil || len(r.unusual) == 0 && !r.check.HoldsErrors() {
		return r.general(r.encoder)
	}
	// A usual record may replace a row that has failed, also earlier in this batch.
	r.sift(func(one []record.Record, unusual bool) bool {
		if !unusual || err != nil {
			r.check.Replace(&one[0])
			return true
		}
		r.batch.Records = one
		err = r.encoder.Process(r.batch)
		return len(r.batch.Records) > 0
	})
	return err
}

// Apply is the step.Func of step 0. It tries the fast path. A tombstone, or a record on which an
// instruction fails, gets only the first step's own function here, and is noted as unusual.
func (r *Run) Apply(b *record.Batch, in *record.Record) (keep bool, err error) {
	if err := r.validator.Validate(in); err != nil {
		return false, err
	}
	var ok bool
	if key, group := in.Key, in.Group; in.Value != nil {
		r.source.Load(in)
		if keep, ok = r.fast(in); !ok {
			in.Key, in.Group = key, group
			// r.first loads the same record again below. Its value is unchanged, so it need not be
			// scanned a second time.
			r.frame.KeepScan()
		}
	}
	if ok {
		r.fused++
	} else {
		keep, err = r.first.Apply(b, in)
		if keep {
			r.unusual, r.mixed = append(r.unusual, r.kept), true
		}
	}
	if keep {
		r.kept++
	}
	return keep, err
}

// fast takes a record through all steps. keep is false if a filter has dropped it. ok is false if
// the record is unusual: an instruction has failed, a condition is not a bool, or the result cannot
// be encoded. fast has then changed at most the record's key and key group.
//
// After a map, the value becomes the sink's JSON if the run encodes and the record stays in this
// subtask. Otherwise it becomes a row.
func (r *Run) fast(in *record.Record) (keep, ok bool) {
	r.record = in
	for _, s := range r.working {
		switch {
		case !s.block.Run(), s.condition != nil && s.condition.Value.Kind() != row.IsBool:
			return false, false
		case s.condition != nil && !s.condition.Value.Bool():
			s.dropped++
			return false, true
		}
	}
	if r.columns == nil {
		return true, true
	}
	var value []byte
	var err error
	if r.encode && r.isLocal(in) {
		if r.check != nil && !r.passesCheck(in.Key) {
			return false, false
		}
		value, err = r.object()
	} else {
		r.mixed = true
		if r.sparse != nil {
			value = typed.SparseRow(r.batch, &r.schema, r.registers, r.sparse)
		} else {
			value = typed.Row(r.batch, &r.schema, r.registers)
		}
		if value != nil {
			in.Value = value
			return true, true
		}
		// The value is nil if a register needs a conversion, which only the slower encoder does.
		value, err = r.row()
	}
	if err == nil {
		in.Value = format.Copy(r.batch, value)
	}
	return true, err == nil
}

// general gives each unusual record to op, which changes it in place or drops it.
func (r *Run) general(op verb.Operator) (err error) {
	if len(r.unusual) == 0 {
		return nil
	}
	r.sift(func(one []record.Record, unusual bool) bool {
		if !unusual || err != nil {
			return true
		}
		r.batch.Records = one
		err = op.Process(r.batch)
		return len(r.batch.Records) > 0
	})
	return err
}

// sift removes the records for which keep is false from the batch. keep gets each record as a
// slice. sift updates r.unusual to the new indexes.
func (r *Run) sift(keep func(one []record.Record, unusual bool) bool) {
	all, pending, n := r.batch.Records, r.unusual, 0
	r.unusual = r.unusual[:0]
	for i := range all {
		unusual := len(pending) > 0 && pending[0] == i
		if unusual {
			pending = pending[1:]
		}
		if !keep(all[i:i+1:i+1], unusual) {
			continue
		}
		if unusual {
			r.unusual = append(r.unusual, n)
		}
		all[n] = all[i]
		n++
	}
	clear(all[n:])
	r.batch.Records = all[:n]
}
