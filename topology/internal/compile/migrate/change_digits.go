package migrate

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
)

// When the precision of a timestamp changes, the stored records of a stream get the new type. The rows
// of a table do so only if nothing reads that column, because readers must take back exactly what they got.

// tracedInput follows the columns of one input of a step.
type tracedInput struct {
	provenance.Input
	exact, anyDigits *provenance.Lineage
}

func traceInput(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, side int) tracedInput {
	exact := provenance.NewLineage(b, nil)
	return tracedInput{provenance.Input{Pipeline: b, Streams: blueprint.Sides(o)[side]}, exact, exact.AnyDigits()}
}

func (in tracedInput) selection() provenance.Identity { return in.anyDigits.Selection(in.Streams) }

// inputChange is one input of a step in both pipelines.
type inputChange struct{ was, is tracedInput }

func (p operatorPair) input(side int) inputChange {
	return inputChange{traceInput(p.before, p.was, side), traceInput(p.now, p.is, side)}
}

// sameButForDigits reports whether a column is computed as a stored one was, apart from precisions.
func (c inputChange) sameButForDigits(stored, column string) bool {
	return c.was.anyDigits.Column(c.was.Streams, stored).Equal(c.is.anyDigits.Column(c.is.Streams, column))
}

// cast reports whether a column is a stored timestamp with other digits, and returns the conversion.
func (c inputChange) cast(stored, column string) (_ keyed.Cast, ok bool) {
	was, is := c.was.Definition(stored), c.is.Definition(column)
	if was.Type == is.Type {
		return keyed.Cast{}, false
	}

	from, to := was.SQLType(), is.SQLType()
	return keyed.Cast{
		Apply:   func(v row.Value) (row.Value, error) { return sqleval.WithDigits(v, from, to) },
		MayFail: !to.Fine, // it lacks the year 0
	}, from.Kind == to.Kind && (from.Fine || to.Fine) && c.sameButForDigits(stored, column)
}

// fits reports whether the stored values of a column need no conversion.
func (c inputChange) fits(column string) bool {
	if was := c.was.Definition(column); was.Known() && was.Type == c.is.Definition(column).Type {
		return c.sameButForDigits(column, column)
	}
	return c.was.exact.Column(c.was.Streams, column).Equal(c.is.exact.Column(c.is.Streams, column))
}

// digitEdits returns the conversions of the timestamps in the stored records of one side.
func (p operatorPair) digitEdits(side int, stored, now keyed.Values) keyed.Edits {
	edits := keyed.Edits{Renamed: map[string]string{}, Casts: map[string]keyed.Cast{}}
	if blueprint.GraphOf(p.now) == nil || sortsResults(p.is) {
		return edits
	}

	input, were, are := p.input(side), stored.Writer().Schema(), now.Writer().Schema()
	ofStream := p.storesStream(side)
	for _, is := range are.Columns {
		source := were.Index(is.Name)
		if source < 0 && p.is.Step.Kind == steps.Deduplicate {
			source = input.formerTime(were, are, is.Name)
		}
		if source < 0 {
			continue
		}

		was := were.Columns[source]
		if !ofStream && (was.Type == is.Type || readFromStored(p.now, p.is, side).Has(is.Name)) {
			continue
		}
		if cast, ok := input.cast(was.Name, is.Name); ok {
			edits.Casts[is.Name] = cast
			if was.Name != is.Name {
				edits.Renamed[is.Name] = was.Name
			}
		}
	}
	return edits
}

// formerTime returns the index of the removed column that a new one replaces, or -1. A first row has its
// time in a column whose generated name depends on the precision.
func (c inputChange) formerTime(were, are row.Schema, column string) int {
	return slices.IndexFunc(were.Columns, func(was row.Column) bool {
		return are.Index(was.Name) < 0 && c.sameButForDigits(was.Name, column) &&
			c.was.Definition(was.Name).Op == c.is.Definition(column).Op
	})
}

// prunedTimes returns the unread timestamps that in converts and that pruning has made null. They count
// as added, because a time with three digits is never pruned, so the new plan would not show that they lack.
func (p operatorPair) prunedTimes(side int, in *keyed.Reshaping) (columns []string) {
	was, _ := withShortcutFields(*p.was, *p.is, p.now)
	if side >= len(was.Kept) || was.Kept[side] == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(in.Casts)) {
		if !slices.Contains(was.Kept[side], in.StoredName(name)) && !readFromStored(p.now, p.is, side).Has(name) {
			columns = append(columns, name)
		}
	}
	return columns
}

// storesStream reports whether nothing retracts the stored records of one side, or their results.
func (p operatorPair) storesStream(side int) bool {
	sorts := p.is.StateKind == stage.Order
	if stage.IsKind(p.is.StateKind) && !sorts {
		return false
	}
	o := blueprint.GraphOf(p.now).Operator(stepname.Owner(p.is.Name))
	return o != nil && !o.VerbInput(side).Table && (sorts || !o.Out.Table)
}

// onlyDigitsDiffer reports whether t converts timestamps on one side, which otherwise gets the same records
// with the same columns in use.
func (p operatorPair) onlyDigitsDiffer(t *Transition, side int, use needed.Columns) bool {
	if t.inputs == nil || len(t.inputs[side].Casts) == 0 || use.Names() == nil {
		return false
	}

	input := p.input(side)
	differs := func(column string) bool {
		_, isCast := t.inputs[side].Casts[column]
		return !isCast && !input.fits(column)
	}
	return input.was.selection().Equal(input.is.selection()) && !slices.ContainsFunc(use.Names(), differs)
}
