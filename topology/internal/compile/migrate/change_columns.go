package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// inputArgs are the entries of OperatorBlueprint.StateArgs that describe the inputs, by side.
var inputArgs = [...]string{dag.InputArg, dag.SecondInputArg}

// storedInputs describes the values of each input that o stores. It returns nil if they are unknown.
func storedInputs(o *blueprint.OperatorBlueprint, state verb.State) []keyed.Values {
	if s, ok := state.(*stage.State); ok {
		return []keyed.Values{s.Values}
	}
	return o.Step.Inputs
}

// reshapings returns the conversion of each input. It returns nil if no input needs one, or if one
// cannot be converted.
func (s *stateChange) reshapings(renamed map[string]string) (inputs []*keyed.Reshaping) {
	before, now := storedInputs(s.was, s.stored), storedInputs(s.is, s.state)
	if len(before) != len(now) {
		return nil
	}
	for side := range now {
		edits := s.storedDigitEdits(side, before[side], now[side])
		maps.Copy(edits.Renamed, renamed)
		edits.Unread = s.unreadColumns(side, now[side])
		edits.Lenient = editsAsAggregate(s.owners().is) || s.readsLastRows()
		in, ok := edits.Reshaping(before[side], now[side])
		if !ok {
			return nil
		}
		in.Added = append(in.Added, s.prunedTimes(side, in)...)
		inputs = append(inputs, in)
	}
	if !slices.ContainsFunc(inputs, (*keyed.Reshaping).Changes) {
		return nil
	}
	return inputs
}

// unreadColumns returns the columns of one side whose stored values can affect no result.
func (p operatorPair) unreadColumns(side int, now keyed.Values) []string {
	if len(now.Columns) == 0 {
		return nil
	}

	var read needed.Columns
	if !showsNoStoredRow(p.before, p.was) || !showsNoStoredRow(p.now, p.is) {
		read = readFromStored(p.now, p.is, side)
	}
	return slices.DeleteFunc(columnNames(now), read.Has)
}

// matchColumns gives the stored rows the columns that the inputs have now, if the state can do that.
// renamed has the stored names of columns, by their new names.
func (s *stateChange) matchColumns(renamed map[string]string) {
	st, isStage := s.state.(*stage.State)
	if isStage && !st.Pairs && !st.Borrowed && len(s.is.Mirrors) > 0 { // its rows must be computed again
		return
	}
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
		s.acceptArg(inputArgs[side])
		s.checks = s.checks || len(in.Checked) > 0
		note := func(text string, names []string) {
			if len(names) > 0 {
				columns := qualified(inputs, side, renameAll(names, s.terms().Column))
				c.Notes = append(c.Notes, fmt.Sprintf(text, strings.Join(columns, ", ")))
			}
		}
		added := without(in.Added, in.Removed)
		note("they get null for %s", added)
		note("they get null for %s, whose old values are unused and do not fit the new type", without(in.Added, added))
		note("they get the new name of %s", in.Renamed)
		note("they lose %s", without(in.Removed, in.Added))
		note("they get the new type of %s", in.Retyped)
		note("a value of %s that does not fit becomes null", in.Partial)
		note("the restore fails if a value of %s does not fit", in.Checked)
	}
	s.include(c)
	s.matchTieOrder()
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// renamesColumns reports whether a column of a table gets the stored values of another one.
func (t *Transition) renamesColumns() bool { return t.inputs != nil && len(t.inputs[0].Renamed) > 0 }

// qualified returns the names of columns as an expression of the operator has them.
func qualified(inputs []*keyed.Reshaping, side int, names []string) []string {
	if len(inputs) == 1 {
		return names
	}
	return renameAll(names, func(name string) string { return dag.SideNames[side] + "." + name })
}

// inexactRetractions objects to a table's reader if a converted row would give another result than the
// stored row gave. The reader could not take that earlier result back.
func (c *comparison) inexactRetractions(p operatorPair, t *Transition) string {
	if stage.IsKind(p.is.StateKind) {
		return ""
	}
	g := blueprint.GraphOf(p.now)
	for n, name := range p.is.Mirrors {
		side := min(len(p.is.From)-len(p.is.Mirrors)+n, verb.Right) // the tables are the last inputs
		if hasStreamOnTheRight(g, t.To) {
			side = verb.Left
		}
		retyped := side < len(t.inputs) && p.seesNewTypes(side, t.inputs[side])
		table := transitionTo(c.list, name)
		if retyped || table.renamesColumns() || table.inputs != nil && seesReshaping(g, t.To, side, table.inputs[0]) {
			return fmt.Sprintf("its state is computed from fields of %s that have changed", p.name(name))
		}
	}
	return ""
}

// seesNewTypes reports whether the state of a table's reader may depend on a column that in retypes.
func (p operatorPair) seesNewTypes(side int, in *keyed.Reshaping) bool {
	if p.readsLastRows() {
		return slices.ContainsFunc(in.Retyped, readFromStored(p.now, p.is, side).Has)
	}
	return len(in.Retyped) > 0
}

func hasStreamOnTheRight(g *dag.Graph, reader string) bool {
	if g == nil {
		return false
	}
	sides := g.Operator(reader).Sides
	return sides != nil && !sides[verb.Right].Shape.Table
}

// seesReshaping reports whether the state of a reader depends on a difference that in makes to the
// stored table on one of its sides. That includes the steps between the table and the reader.
func seesReshaping(g *dag.Graph, reader string, side int, in *keyed.Reshaping) bool {
	if g == nil {
		return true
	}
	sees := func(use needed.Columns) bool {
		return use.Names() == nil || slices.ContainsFunc(slices.Concat(in.Added, in.Removed, in.Retyped), use.Has)
	}
	o := g.Operator(reader)
	if o.Merger() != nil { // it stores whole rows, and has no sides
		return true
	}
	looksUp := o.Sides != nil && !o.Compiled.MakesTable // a lookup stores rows, and retracts nothing
	seen := !looksUp && sees(o.ReadColumns(side, nil))
	for o = g.Operator(o.InputsBySide()[side][0]); o != nil && o.Rows == nil; o = g.Operator(o.From[0]) {
		seen = seen && o.KeepsFields() || sees(o.ReadColumns(verb.Left, nil))
	}
	return seen
}
