package physical

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Plans of version 0 have one call for SELECT token(), token(). In later versions the second call
// is an operator of its own, called a repeat, with its own result column. The in-flight records of
// version 0 lack that column. This file adds it at the restore, with the result of the first call.
// Package released/internal/repeats does the same for stored state.
//
// ../doc.go defines "in-flight record". A destination is here the step that such records were about
// to enter. A checkpoint stores them under a name that describes that step and its input columns.

// RepeatsPrefix begins the results of LackingRepeats.
const RepeatsPrefix = "without the calls "

// LackingRepeats marks the name of a destination whose stored records lack the columns of some
// repeats. It puts the operator names of those repeats before the stored name, and
// repeatsDestination reads them back.
func LackingRepeats(stored string, repeats []string) string {
	return RepeatsPrefix + strings.Join(repeats, ",") + " " + stored
}

// repeatsDestination finds the step for a name from LackingRepeats, and sets up the conversion that
// fills the missing columns. ok is true if the stored rows lack nothing but those columns.
func (p *Plan) repeatsDestination(name string) (d Destination, ok bool) {
	d = Destination{Name: name, plan: p}
	repeats, was, _ := strings.Cut(strings.TrimPrefix(name, RepeatsPrefix), " ")

	var added []verb.Edit
	for repeat := range strings.SplitSeq(repeats, ",") {
		o := p.keyRules.Graph.Operator(repeat)
		if o == nil {
			return d, false
		}
		added = append(added, o.Edits()...)
	}

	for i := range p.Steps {
		s := &p.Steps[i]
		o := p.keyRules.Graph.Operator(s.Name)
		if o == nil || s.Name != StepOf(was) {
			continue
		}

		d.Target, d.Chain = Target{ToStep, i}, s.Chain
		convert := CopyFirstResults(&o.In, added)
		if o.In.Table {
			convert = change.EachRow(convert)
		}
		d.convert = &convert
		// The step's destination name lists its input columns. Take those of the repeats out of it,
		// and check that the rest fits the stored name.
		former := TakenRow(formerRow(o.In.Fields, added))
		return d, Fits(was, strings.Replace(s.destination(), TakenRow(o.In.Fields), former, 1))
	}
	return d, false
}

// StepOf returns the step of a destination that begins with StepPrefix, and "" for any other.
func StepOf(destination string) string {
	rest, isStep := strings.CutPrefix(destination, StepPrefix)
	if !isStep {
		return ""
	}
	step, _, _ := strings.Cut(rest, " ")
	return step
}

// formerRow returns the columns that a row had before the added repeats. Each verb.Edit in added
// sets the result column of one repeat, which Path[0] names.
func formerRow(current row.Schema, added []verb.Edit) row.Schema {
	isAdded := func(c row.Column) bool {
		return slices.ContainsFunc(added, func(e verb.Edit) bool { return e.Path[0] == c.Name })
	}
	return row.Schema{Columns: slices.DeleteFunc(slices.Clone(current.Columns), isAdded)}
}

// CopyFirstResults returns the function that gives a stored value the shape to. The value lacks the
// fields of the added repeats, and each of them gets the result of its first call.
func CopyFirstResults(to *format.Shape, added []verb.Edit) func(stored []byte) ([]byte, error) {
	if to.Format == format.JSON {
		writer := edit.NewWriter(to, to.Fields, added)
		return func(stored []byte) ([]byte, error) { return completeObject(writer, added, stored) }
	}

	from := formerRow(to.Fields, added)

	return func(stored []byte) (_ []byte, err error) {
		values := make([]row.Value, len(to.Fields.Columns))
		for i, c := range to.Fields.Columns {
			// The stored row lacks this column, so it belongs to a repeat. FirstResult names the
			// column of the first call.
			if from.Index(c.Name) < 0 {
				c.Name, _ = stepname.FirstResult(c.Name)
			}
			if values[i], err = from.Get(stored, from.Index(c.Name)); err != nil {
				return nil, err
			}
		}
		return to.Fields.Append(nil, values)
	}
}

// completeObject adds the fields of the repeats to a stored JSON object.
func completeObject(writer edit.Writer, added []verb.Edit, stored []byte) ([]byte, error) {
	values := make([]row.Value, len(added))
	err := lazyjson.Members(stored, func(name, value []byte) (err error) {
		for i, e := range added {
			if first, _ := stepname.FirstResult(e.Path[0]); first == string(name) {
				values[i], err = row.FromJSON(value)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return writer.Append(nil, stored, values)
}
