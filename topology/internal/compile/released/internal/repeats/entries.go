package repeats

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// A call is an operator that calls a user's function. If its input is a table, it stores the result
// with each row, so that it can later retract the row without calling the function again. A repeat,
// the second call of SELECT token(), token(), has no such rows in an old checkpoint. This file
// makes them from those of the first call: (id 7, t "x") becomes (id 7, t "x", t2 "x"). The
// operators downstream have received "x" for both columns, so a retraction must carry the same
// values.
//
// ../../../doc.go defines "in-flight record".

// storedResults tells how to make the stored rows of one call from a checkpoint without repeats.
// They are copied from the rows of a call that the checkpoint does have, called the holder.
type storedResults struct {
	// holder is the call that has stored the rows of call, and filters are the steps between the two.
	call, holder *dag.OperatorNode
	filters      []*dag.OperatorNode
	// added has an edit for each field that the stored rows lack.
	added []verb.Edit
}

// resultsOf returns nil unless step has the rows of a repeat, or of a call downstream of one. It
// walks upstream from that call. The nearest call with stored rows that is not a repeat becomes the
// holder.
func (r *Added) resultsOf(step string) *storedResults {
	name, hasRows := strings.CutSuffix(step, stepname.Rows)
	if r == nil || !hasRows {
		return nil
	}

	s := &storedResults{call: r.graph.Operator(name)}
	for _, o := range callsUpTo(r.graph, name) {
		switch {
		// The stored rows lack the field of each repeat in the chain, even one upstream of the
		// holder.
		case slices.Contains(r.operators, o.Name):
			s.added = slices.Concat(o.Edits(), s.added)
		// Any other step upstream of the holder has already had its effect on the stored rows.
		case s.holder != nil:
		case o.Rows != nil:
			s.holder = o
		case o.Compiled.Traits.Filters:
			s.filters = append(s.filters, o)
		}
	}
	if s.added == nil || s.holder == nil {
		return nil
	}
	return s
}

// Holder returns the step of the checkpoint from which the entries of a step are made. For the rows
// of a repeat, that is the table of an earlier call. Most steps are their own holder.
func (r *Added) Holder(step string) string {
	if s := r.resultsOf(step); s != nil {
		return s.holder.Name + stepname.Rows
	}
	return step
}

// Rewrites reports whether the entries of a step differ from those of its Holder.
func (r *Added) Rewrites(step string) bool { return r.resultsOf(step) != nil }

// Entries returns the entries that a step would have stored with the repeats, given those of its Holder.
func (r *Added) Entries(step string, held keyed.Entries) keyed.Entries {
	s := r.resultsOf(step)
	if s == nil {
		return held
	}

	return func(visit func(verb.Entry) error) error {
		m := s.migration()
		if err := held(func(e verb.Entry) error { return migration.Apply(m, e, visit) }); err != nil {
			return err
		}
		return migration.Finish(m, visit)
	}
}

// migration adds the fields of the repeats to the holder's rows, and drops those that fail a filter
// in between.
func (s *storedResults) migration() verb.Migration {
	complete := physical.CopyFirstResults(&s.call.Out, s.added)
	// The call has stored its own rows, which lack only the fields of the repeats before it.
	if s.call.Name == s.holder.Name {
		return stage.RewriteRows(complete)
	}

	var tests []func(*record.Record) bool
	for _, o := range s.filters {
		tests = append(tests, s.conditionOf(o))
	}
	return stage.CopyRows(func(r *record.Record) ([]byte, error) {
		for _, passes := range tests {
			if !passes(r) {
				return nil, nil
			}
		}
		return complete(r.Value)
	})
}

// conditionOf returns the test of a filter. An error in the condition counts as false.
func (s *storedResults) conditionOf(filter *dag.OperatorNode) func(*record.Record) bool {
	complete := physical.CopyFirstResults(&filter.In, s.added)
	frame := filter.Scope.Frame(func(int32) string { return "" })
	return func(r *record.Record) bool {
		value, err := complete(r.Value)
		if err != nil {
			return false
		}
		completed := *r
		completed.Value = value
		frame.Load(&completed)
		v, err := filter.Expressions[0].Program.Eval(frame)
		return err == nil && v.Kind() == row.IsBool && v.Bool()
	}
}

// Destination takes the name under which a checkpoint has filed in-flight records. If they wait for
// a step that now comes after some repeats, they lack the columns of those. The returned name then
// lists the repeats, so that the restore fills their columns with the result of the first call. Any
// other name stays as it is.
func (r *Added) Destination(stored string) string {
	if r == nil {
		return stored
	}

	var lacking []string
	for _, o := range slices.Backward(callsUpTo(r.graph, physical.StepOf(stored))) {
		if slices.Contains(r.operators, o.Name) {
			lacking = append(lacking, o.Name)
		}
	}
	if lacking == nil {
		return stored
	}
	return physical.LackingRepeats(stored, lacking)
}
