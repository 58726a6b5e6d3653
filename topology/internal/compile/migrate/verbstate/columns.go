package verbstate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A stored row has its values by position, so it is unreadable once its input has other columns.
// This file plans the conversion, called a reshaping. From (id, price) to (id, note, price), it
// matches the columns by name, and gives note null. recompute/nulls.go later checks whether
// anything reads that null.

// reshapings returns the conversion of each input. It returns nil if no input needs one, if one
// cannot be converted, or if the number of stored inputs changes. renamed has the stored names of
// columns, by their new names.
//
// To save space, a step may store null for a TIMESTAMP(6) column that nothing reads, but it always
// stores a TIMESTAMP(3). After an edit from 6 to 3, the new blueprint would claim that the rows have
// the values, although the old rows have null. Such a column (PrunedTimes) is therefore listed as
// added, so that a later edit which reads it learns of the nulls.
func (s *Result) reshapings(renamed map[string]string) (inputs []*keyed.Reshaping) {
	before, now := inspect.StoredInputs(s.Was, s.stored), inspect.StoredInputs(s.Is, s.state)
	if len(before) != len(now) {
		return nil
	}
	for side := range now {
		// edits collects the changes of single columns. It starts with the timestamps whose
		// precision changes.
		edits := s.StoredDigitEdits(side, before[side], now[side])
		maps.Copy(edits.Renamed, renamed)
		edits.Unread = unreadColumns(s.Pair, side, now[side])
		// Lenient turns an unread value that does not fit its new type into null, where the restore
		// would otherwise fail. It applies to a top that keeps the last row of each key, and to steps
		// that read its table. Plans of version 0 run that query as an aggregate, which accepts such an
		// edit.
		edits.Lenient = inspect.EditsAsAggregate(s.Owners().Is) || s.ReadsLastRows()
		in, ok := edits.Reshaping(before[side], now[side])
		if !ok {
			return nil
		}
		in.Added = append(in.Added, s.PrunedTimes(side, in)...)
		inputs = append(inputs, in)
	}
	if !slices.ContainsFunc(inputs, (*keyed.Reshaping).Changes) {
		return nil
	}
	return inputs
}

// unreadColumns returns the columns of one side whose stored values can affect no result. If the
// step is a top that emits no stored row again, in the old and in the new pipeline, those are all
// columns.
func unreadColumns(p diff.Pair, side int, now keyed.Values) []string {
	if len(now.Columns) == 0 {
		return nil
	}

	// read stays empty if neither pipeline ever emits a stored row again.
	var read needed.Columns
	if !inspect.ShowsNoStoredRow(p.Before, p.Was) || !inspect.ShowsNoStoredRow(p.Now, p.Is) {
		read = inspect.ReadFromStored(p.Now, p.Is, side)
	}
	return slices.DeleteFunc(inspect.ColumnNames(now), read.Has)
}

// matchColumns plans the conversion of the stored rows to the columns that the inputs have now, if
// the state supports that. It updates s.stored, and adds the migration with a note for each kind of
// change. An early return leaves any difference in place, and compareRest (compare.go) then accepts
// or refuses it. renamed has the stored names of columns, by their new names.
func (s *Result) matchColumns(renamed map[string]string) {
	st, isStage := s.state.(*stage.State)
	// A stage whose rows are derived from the tables of other operators (listed in Mirrors) is not
	// converted, because its rows must be computed again. Two kinds are converted all the same: the
	// stage with the results of a regular join (Pairs), because that join can keep its results when
	// the columns of join.select change, and a stage whose rows are stored by the operator before it
	// (Borrowed), because its columns must follow the conversion of that operator's rows.
	if isStage && !st.Pairs && !st.Borrowed && len(s.Is.Mirrors) > 0 {
		return
	}
	// A Reshaper is a state that can convert its rows. Reshaped returns its description after that,
	// or nil if it declines. Reshape returns the migration of the entries.
	r, ok := s.stored.(keyed.Reshaper)
	inputs := s.reshapings(renamed)
	if !ok || inputs == nil {
		return
	}
	reshaped := r.Reshaped(inputs)
	if reshaped == nil {
		return
	}
	s.stored, s.inputs = reshaped, inputs
	c := verb.Comparison{
		Notes:   []string{"its stored rows get the new fields of its input, which are matched by name"},
		Migrate: func(_, _ time.Time) verb.Migration { return r.Reshape(inputs) },
	}
	for side, in := range inputs {
		// The argument that describes this input's columns no longer counts as changed.
		s.acceptArg(inspect.InputArgs[side])
		s.checks = s.checks || len(in.Checked) > 0
		note := func(text string, names []string) {
			if len(names) > 0 {
				columns := qualified(inputs, side, diff.RenameAll(names, s.Terms().Column))
				c.Notes = append(c.Notes, fmt.Sprintf(text, strings.Join(columns, ", ")))
			}
		}
		// A column that is both removed and added keeps its name, but loses its values.
		added := diff.Without(in.Added, in.Removed)
		note("they get null for %s", added)
		note("they get null for %s, whose old values are unused and do not fit the new type", diff.Without(in.Added, added))
		note("they get the new name of %s", in.Renamed)
		note("they lose %s", diff.Without(in.Removed, in.Added))
		note("they get the new type of %s", in.Retyped)
		note("a value of %s that does not fit becomes null", in.Partial)
		note("the restore fails if a value of %s does not fit", in.Checked)
	}
	s.include(c)
	s.matchTieOrder()
}

// qualified returns the names of columns as an expression of the operator has them. In a join,
// price becomes left.price or right.price.
func qualified(inputs []*keyed.Reshaping, side int, names []string) []string {
	if len(inputs) == 1 {
		return names
	}
	return diff.RenameAll(names, func(name string) string { return dag.SideNames[side] + "." + name })
}
