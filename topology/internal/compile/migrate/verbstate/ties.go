package verbstate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// The option then_by orders the records with equal event times, and each waiting record is stored
// under a sort key with those values. This file lets such a step survive an edit from TIMESTAMP(3)
// to TIMESTAMP(6), or back.
//
// Event time has only milliseconds. To order by a more precise time column, the SQL compiler
// therefore adds that column to then_by as its first entry. An edit of the precision adds, removes
// or changes that entry, and the stored sort keys must be rewritten to match.

// resorter is the verb.State of a verb with then_by.
type resorter interface {
	// Resort returns the function that rewrites a stored sort key. had is true if the key begins
	// with the old time column, which is then dropped. Unless column is "", the value of that
	// column is put first. schema describes the converted records.
	Resort(had bool, schema row.Schema, column string) keyed.Resort
}

// tombstonePasser is a resorter whose operator has keyed.Options.PassesTombstones.
type tombstonePasser interface{ PassesTombstones() }

// matchTieOrder accepts a then_by that differs only in a leading time column whose precision
// changes. It sets s.resort, which rewrites the sort keys of the waiting records. It examines the
// columns whose type the edit changes (Casts).
//
// From TIMESTAMP(3) to TIMESTAMP(6), then_by: [id] becomes [ts, id]. former is then "", column is
// ts, and the rest is [id] in both.
func (s *Result) matchTieOrder() {
	state, sorts := s.state.(resorter)
	if !sorts {
		return
	}

	// path names the option then_by among the arguments of the state. Copying its new text to
	// s.args makes it count as unchanged.
	in, path := s.inputs[0], s.Is.Step.TiePath()
	for name := range in.Casts {
		former, were := cutFineTime(s.Was.Step, in.StoredName(name))
		column, are := cutFineTime(s.Is.Step, name)
		// Skip a column that leads then_by in neither pipeline. Any difference in the other entries
		// is a real edit, which is left to compareRest.
		if former == "" && column == "" || !slices.EqualFunc(were, are, steps.Value.Same) {
			continue
		}

		s.resort = state.Resort(former != "", in.To.Writer().Schema(), column)
		if _, passes := s.state.(tombstonePasser); passes {
			s.resort = s.resort.WithTombstones(column != "" || len(are) > 0)
		}
		delete(s.args, path)
		if text, given := s.Is.StateArgs[path]; given {
			s.args[path] = text
		}
	}
}

// cutFineTime splits then_by into its first entry and the rest, if that entry is the given column,
// and is an ascending timestamp with more than three fractional digits. Otherwise cut is "", and
// rest has all entries.
func cutFineTime(s *steps.Step, column string) (cut string, rest []steps.Value) {
	cut, rest = s.Ties()
	if cut != column {
		return "", s.Option(s.TiePath()).Values
	}
	return cut, rest
}
