package fuse

import (
	"errors"
	"math"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// An UNNEST turns one record, the parent, into a row for each element of a collection. Each row
// repeats some values of the parent, called the carried columns. The general path first writes all
// those rows as a JSON list. This file avoids that list: it computes the carried columns once, and
// then takes one element after another through the following steps.

// UnnestRun is a Run whose first step is the flat_map of an UNNEST. The later steps read each
// element and the carried columns from registers. If one element is unusual, the whole record takes
// the general path.
type UnnestRun struct {
	*Run
	flatMap *step.FlatMap
	// outer is true if an empty collection gives one row, whose position and element are null.
	outer bool
	// parent computes the collection and the carried columns. loop knows that the carried columns are
	// the same for all elements, so that an instruction that depends only on them runs once.
	parent                        typed.Block
	loop                          typed.Loop
	collection, position, element *typed.Register
	elements                      sqleval.Elements
	// dropped has the counters of the working stages before the current record. They are restored
	// if that record turns out to be unusual.
	dropped []int
	// sets is nil unless the flat_map copies rows for GROUPING SETS; see subtotals.go. subtotals is
	// nil until the key change of their window has been added to the run.
	sets      *Sets
	subtotals *subtotals
}

// errUnusual ends a loop over elements. It never leaves the package.
var errUnusual = errors.New("an element needs the general path")

// StartUnnest returns a run whose first step is op, the flat_map of an UNNEST. It returns nil if op
// cannot be fused.
func StartUnnest(op verb.Operator) *UnnestRun {
	sets, _ := op.(*Sets)
	if sets != nil {
		op = sets.FlatMap
	}
	flatMap, ok := op.(*step.FlatMap)
	if !ok {
		return nil
	}

	frame, list, output := flatMap.Unwrap()
	r := &UnnestRun{Run: new(Run), position: &typed.Register{Type: row.Int}, element: new(typed.Register)}
	if r.input(frame) == nil || output != format.Row {
		return nil
	}
	if code := r.frame.Code(list); code == nil || code.Unnest == nil || !r.compileParent(code.Unnest) {
		return nil
	}

	r.flatMap, r.sets = flatMap.With(r.expand), sets
	r.stages = []*stage{{}}
	return r
}

// compileParent compiles the instructions that run once for each record: the carried columns and
// the collection. It reports whether it could. The rows of the UNNEST have the carried columns,
// then the position, and last the element.
func (r *UnnestRun) compileParent(u *typed.Unnest) bool {
	var columns []column
	for i, code := range u.Carried {
		x, t := r.builder.Compile(code, r.frame), u.Columns[i].Type
		if t == row.String {
			// Only the check in this instruction is needed, not its result. It sends a string that is
			// not valid UTF-8 to the general path, which repairs it.
			storeAny(&r.builder, x)
		}
		c := store(&r.builder, x, t)
		if c.value == nil {
			return false
		}
		r.loop.Hold(c.value)
		columns = append(columns, c)
	}

	columns = append(columns, column{value: r.position}, column{value: r.element})
	r.writer = newWriter(row.Schema{Columns: u.Columns}, columns)
	r.element.Type, r.outer = u.Columns[len(columns)-1].Type, u.Outer

	r.collection = r.builder.Compile(u.Collection, r.frame)
	r.parent = r.builder.Take()
	return r.collection != nil
}

// Add makes op the next step, and reports whether it could.
//
// For GROUPING SETS, no step can follow the key change before the window. That key change is
// compiled without its pruning, which would save little: the run combines the rows of each group
// into subtotals (subtotals.go), so few rows leave it.
func (r *UnnestRun) Add(op verb.Operator) bool {
	apply := funcOf(op)
	k, prunes := apply.(*prune.KeyChange)
	switch {
	case r.sets == nil && prunes:
		return r.addPruning(op, k)
	case r.sets == nil:
		return r.add(op, apply)
	case prunes:
		apply = k.Rekey
	}
	if r.subtotals != nil || !r.add(op, apply) {
		return false
	}
	if _, isKey := apply.(*step.Rekey); isKey {
		r.subtotals = newSubtotals(r.sets, r)
	}
	return true
}

// addPruning makes a key change that prunes the last step, and reports whether it could. A large
// column that only the key reads is then not written for each element.
func (r *UnnestRun) addPruning(op verb.Operator, k *prune.KeyChange) bool {
	columns := slices.Clone(r.columns)
	for i, c := range r.schema.Columns {
		if prune.Shrinks(c.Type) && !slices.Contains(k.Keep, c.Name) {
			columns[i].value = nullIfLong(&r.builder, columns[i].value)
		}
	}
	if !r.add(op, k.Rekey) {
		return false
	}
	r.writer, r.prunes = newWriter(r.schema, columns), true
	return true
}

// nullIfLong compiles a copy of x that is null in place of a text which is worth pruning.
func nullIfLong(b *typed.Builder, x *typed.Register) *typed.Register {
	return b.Emit("", func(out *typed.Register) typed.Instruction {
		out.Type = x.Type
		return func() bool {
			out.Value, out.JSON = x.Value, x.JSON
			if len(x.Value.Text()) >= prune.MinSaving {
				out.Value, out.JSON = row.Value{}, nil
			}
			return true
		}
	}, x)
}

// Part does the work of step 0 for the first records of the batch, until the size of their results
// is about bytes. This bounds the memory for records with many elements. It returns the remaining
// records; see topology.Parted. The caller calls it between Begin and Step.
func (r *UnnestRun) Part(bytes int) (rest []record.Record, err error) {
	rest, err = r.flatMap.ProcessPart(r.batch, bytes)
	r.markUnusual(len(r.batch.Records))
	if err == nil && r.subtotals != nil {
		err = r.subtotals.finish(r.batch)
	}
	return rest, err
}

// Unnest returns an operator that runs the flat_map of an UNNEST on the fast path, as a run without
// further steps. It returns flatMap itself if that cannot be fused.
func Unnest(flatMap *step.FlatMap) verb.Operator {
	if run := StartUnnest(flatMap); run != nil {
		return soleUnnest{flatMap, run}
	}
	return flatMap
}

type soleUnnest struct {
	verb.Operator
	run *UnnestRun
}

// Process implements verb.Operator.
func (u soleUnnest) Process(b *record.Batch) error {
	u.run.Begin(b, false)
	_, err := u.run.Part(math.MaxInt)
	return err
}

// Step completes step n, and returns the number of its results.
func (r *UnnestRun) Step(n int) (results int, err error) {
	if n == 0 {
		return r.results(0), nil
	}
	return r.Run.Step(n)
}

// markUnusual notes that the general path has added the results up to end.
func (r *UnnestRun) markUnusual(end int) {
	for ; r.kept < end; r.kept++ {
		r.unusual, r.mixed = append(r.unusual, r.kept), true
	}
}

// expand appends the results of one record to out. If ok is false, the flat_map handles the record
// itself. written is the size of the results in bytes.
func (r *UnnestRun) expand(in *record.Record, out []record.Record) (_ []record.Record, written int, ok bool) {
	r.markUnusual(len(out))
	if in.Value == nil || !r.parent.Run() {
		return nil, 0, false
	}
	if r.subtotals != nil {
		return r.foldOrCopy(in, out)
	}
	return r.copyParent(in, out)
}

// copyParent completes expand once the parent block has run.
func (r *UnnestRun) copyParent(in *record.Record, out []record.Record) (_ []record.Record, written int, ok bool) {
	r.dropped = r.dropped[:0]
	for _, s := range r.working {
		r.dropped = append(r.dropped, s.dropped)
	}

	out, written, err := r.appendResults(in, out)
	if err != nil {
		for i, s := range r.working {
			s.dropped = r.dropped[i]
		}
		return nil, written, false
	}

	r.kept = len(out)
	r.fused++
	return out, written, true
}

// appendResults takes each element of the loaded record through the later steps. It also returns
// the bytes that they have written. Positions start at 1. It returns errUnusual if an element needs
// the general path, or if the results exceed sqleval.MaxUnnested.
func (r *UnnestRun) appendResults(in *record.Record, out []record.Record) ([]record.Record, int, error) {
	written := 0
	add := func(position, element row.Value) error {
		r.position.Value = position
		if !r.element.Set(element.As(r.element.Type)) {
			return errUnusual
		}
		out = append(out, *in)
		result := &out[len(out)-1]

		keep, ok := r.fast(result)
		written += len(result.Key)
		if keep {
			written += len(result.Value) + record.Overhead(1, 0)
		} else {
			out = slices.Delete(out, len(out)-1, len(out))
		}
		if !ok || written > sqleval.MaxUnnested {
			return errUnusual
		}
		return nil
	}

	r.loop.Start()
	var count int64
	err := r.elements.Each(r.collection.Value, func(element row.Value) error {
		count++
		return add(row.OfInt(count), element)
	})
	if err == nil && count == 0 && r.outer {
		err = add(row.Value{}, row.Value{})
	}
	return out, written, err
}
