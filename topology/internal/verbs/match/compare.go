package match

import (
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may change the verb while partial matches are stored. They continue if the pattern stays,
// and if they have each value that a condition reads. This file decides that, and rearranges their
// stored values, the cells.

// Compare implements verb.Comparer. Unless it refuses the edit, it notes how the stored partial
// matches are affected. If cells were added, removed or reordered, it also returns a migration.
func (s *State) Compare(stored verb.State) (c verb.Comparison) {
	was := stored.(*State)
	c.Refusal = s.refusal(was)
	if c.Refusal != "" {
		return c
	}
	if was.Relaxed != s.Relaxed || !slices.EqualFunc(was.Conditions, s.Conditions, expression.SameTokens) {
		c.Notes = append(c.Notes,
			"its conditions or its contiguity have changed; partial matches keep the records that they have taken")
	}
	if s.Within != was.Within {
		c.Notes = append(c.Notes, "the new time limit also applies to the stored partial matches")
	}
	if s.Within < was.Within {
		c.Notes = append(c.Notes, "those of a key without further records end only at the old limit")
	}
	sources := make([]int, len(s.Cells))
	for i, cell := range s.Cells {
		sources[i] = cell.source(was.Cells)
		if sources[i] < 0 {
			c.Fields = append(c.Fields, verb.FieldChange{
				Field: cell.Name, Fate: verb.New, Nulls: true,
				Reason: "the stored partial matches lack this value, so the fields that read it are null for them",
			})
		}
	}
	if !slices.EqualFunc(was.Cells, s.Cells, Cell.same) || !slices.IsSorted(sources) {
		c.Migrate = func(_, _ time.Time) verb.Migration { return was.moveCells(sources) }
	}
	return c
}

// refusal tells why the partial matches stored under was cannot continue under s, or returns "".
func (s *State) refusal(was *State) string {
	switch {
	case was.Form != s.Form:
		return verb.UnknownFormat
	case was.Pattern != s.Pattern:
		return fmt.Sprintf("its partial matches belong to the pattern %q, which is now %q", was.Pattern, s.Pattern)
	case was.Arrival != s.Arrival:
		return "its partial matches have taken their records in another order"
	case was.Skip != s.Skip:
		return fmt.Sprintf("the skip after a match was %s and is now %s", was.Skip, s.Skip)
	}
	for _, cell := range s.Cells {
		if cell.Tested && !slices.ContainsFunc(was.Cells, cell.same) {
			return fmt.Sprintf("a condition reads %s, which the stored partial matches lack; to keep them, add that value "+
				"to the results first, and change the condition once they have ended", cell.Name)
		}
	}
	return ""
}

// moveCells returns a migration of the stored state s. sources has the stored index of each new cell, or -1.
func (s *State) moveCells(sources []int) verb.Migration {
	var e entry
	steps := len(s.steps())
	return verb.Migration{Value: func(stored verb.Entry) ([]byte, bool, error) {
		if stored.Table != partialTable && stored.Table != parkedTable {
			return stored.Value, true, nil
		}
		if err := e.decode(stored.Value, steps, len(s.Cells)); err != nil {
			return nil, false, err
		}
		for i := range e.runs {
			e.runs[i].moveCells(sources)
		}
		// A key with parked runs (parking.go) also has a delta: the cells of the records that those
		// runs have yet to catch up with. It has the layout of a run.
		if e.parked.count() > 0 {
			e.parked.delta.moveCells(sources)
			// tested marks the cells that the conditions read, in their old order. Without it,
			// parking.begin unparks the runs at the next record or timer of the key.
			e.parked.tested = nil
		}
		return e.appendTo(nil), true, nil
	}}
}

// moveCells puts the cells of r into their new order. A cell that the edit has added gets the value
// unknown, which select reads as null.
func (r *run) moveCells(sources []int) {
	cells := make([][]byte, len(sources))
	for i, source := range sources {
		cells[i] = []byte(unknown)
		if source >= 0 {
			cells[i] = r.cells[source]
		}
	}
	r.cells = cells
}

// Requote replaces the text of each expression in s. The comparison of two pipelines uses it to
// give an expression the same spelling in both, so that a mere change of spelling does not count as
// an edit.
func (s *State) Requote(replace func(string) string) {
	for i, text := range s.Conditions {
		s.Conditions[i] = replace(text)
	}
	for i, c := range s.Cells {
		s.Cells[i].Argument = replace(c.Argument)
	}
}
