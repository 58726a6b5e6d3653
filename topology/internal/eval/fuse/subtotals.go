package fuse

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// With GROUPING SETS, each row is copied once for each set before it reaches the window. Rows that
// agree in all grouping columns and in their pane are called a finest group. Their copies get the
// same keys. So this file first aggregates those rows, and copies only their subtotal.
//
// A pane is the slice of time in which the window aggregates a row. A part is the piece of a batch
// that one call of UnnestRun.Part handles. Subtotals never span two parts.

// Sets is the flat_map that copies each row for the grouping sets of a window. The UnnestRun that
// starts with it copies only the first row of each finest group in a part. If the group has further
// rows, each of those copies gets the partial result of the whole group as its value. A row that is
// late or fails is copied as usual.
type Sets struct {
	*step.FlatMap
	// By names the columns that the key of the window reads.
	By     []string
	Folder Folder
}

// Folder builds the partial results of a window.
type Folder interface {
	// Pane returns the slice of time that r belongs to, and false if r is late. Read evaluates the
	// arguments of the aggregates for r.
	Pane(r *record.Record) (pane int64, ok bool)
	Read(r *record.Record) error
	// AddTo adds the record of the last Read to a partial result, which may be empty. It reuses the
	// memory of partial. An error ends the attempt.
	AddTo(partial []byte) ([]byte, error)
}

// Pass is a step.Func that does nothing, and that a Run can fuse. With aligned checkpoints, the
// compiler puts it in place of the step that numbers the copies of each row, so that the run
// continues across that step.
type Pass struct{ step.Keep }

// subtotals has the finest groups of the current part. The size of a part bounds them.
type subtotals struct {
	folder Folder
	// by has the registers of those columns in Sets.By that come from the input row. It omits the
	// position and the element of the flat_map, which differ between the copies of one row.
	by []*typed.Register
	// key is the pane and the values of by for the current record, or empty if that record is late.
	key    []byte
	groups map[string]*finestGroup
	// current is the current record with the value of a copy.
	current record.Record
	// err is the first error of Folder.AddTo.
	err error
}

type finestGroup struct {
	// start and end locate the copies of the first row among the results of the part.
	start, end int
	// partial is empty until a second row arrives.
	partial []byte
}

func newSubtotals(sets *Sets, r *UnnestRun) *subtotals {
	s := &subtotals{folder: sets.Folder, groups: map[string]*finestGroup{}}
	for i, x := range r.registers {
		if x != r.position && x != r.element && slices.Contains(sets.By, r.schema.Columns[i].Name) {
			s.by = append(s.by, x)
		}
	}
	return s
}

// find returns the group of the record whose columns are in the registers, or nil. It leaves the
// group's key in s.key for open. A late record has no group.
func (s *subtotals) find(in *record.Record) *finestGroup {
	s.key = s.key[:0]
	pane, onTime := s.folder.Pane(in)
	if !onTime {
		return nil
	}

	s.key = record.AppendTime(s.key, pane)
	for _, x := range s.by {
		var fixed [row.FixedSize]byte
		x.Value.PutFixed(fixed[:])
		s.key = append(append(s.key, fixed[:]...), x.Value.Text()...)
	}
	return s.groups[string(s.key)]
}

// open starts the group that find has missed. start and end locate the copies of its first row. A
// late row, and a row without any copy, start no group.
func (s *subtotals) open(start, end int) {
	if len(s.key) > 0 && start < end {
		s.groups[string(s.key)] = &finestGroup{start: start, end: end}
	}
}

// add adds a row to the partial result of g. It reports false if the arguments of the aggregates
// cannot be evaluated, or after an earlier error. An error of Folder.AddTo is kept for finish.
func (s *subtotals) add(g *finestGroup, r *record.Record) bool {
	if s.err != nil || s.read(r) != nil {
		return false
	}
	g.partial, s.err = s.folder.AddTo(g.partial)
	return true
}

func (s *subtotals) read(r *record.Record) (err error) {
	defer step.Recover(&err)
	return s.folder.Read(r)
}

// finish puts the partial results into the results of the part, and forgets the groups.
func (s *subtotals) finish(b *record.Batch) error {
	for _, g := range s.groups {
		if len(g.partial) == 0 {
			continue
		}
		for i := g.start; i < g.end; i++ {
			r := &b.Records[i]
			r.Value, r.Headers, r.Side = g.partial, nil, record.PartialSide
		}
	}
	clear(s.groups)
	return s.err
}

// foldOrCopy adds a row to the subtotal of its group. Only the first row of a group is copied for
// each grouping set, which shows that the keys of all its copies can be computed. A row that cannot
// be added is copied too. The return values mean the same as those of UnnestRun.expand.
func (r *UnnestRun) foldOrCopy(in *record.Record, out []record.Record) ([]record.Record, int, bool) {
	g := r.subtotals.find(in)
	if g == nil {
		results, written, ok := r.copyParent(in, out)
		if ok {
			r.subtotals.open(len(out), len(results))
		}
		return results, written, ok
	}

	size := len(g.partial)
	if !r.fold(g, &out[g.start], in) {
		return r.copyParent(in, out)
	}
	r.fused++
	// The copies share one partial result, but sending them to other subtasks duplicates it for each.
	grown := max(len(g.partial)-size, 0) * (g.end - g.start)
	return out, len(r.subtotals.current.Value) + grown, true
}

// fold adds the record in to the partial result of g, and reports whether it could. first is a copy
// of the first row of g. It is added when the second row arrives, because finish will replace the
// values of those copies.
func (r *UnnestRun) fold(g *finestGroup, first, in *record.Record) bool {
	s := r.subtotals
	if len(g.partial) == 0 && !s.add(g, first) {
		return false
	}

	r.position.Value, r.element.Value = row.Value{}, row.Value{} // no aggregate reads them
	s.current = *in
	s.current.Value = typed.Row(r.batch, &r.schema, r.registers)
	return s.current.Value != nil && s.add(g, &s.current)
}
