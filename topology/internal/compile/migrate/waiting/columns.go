package waiting

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Waiting records have the columns of the old pipeline. If a view renames p to price, matching by
// name would drop p and leave price null. This file follows both columns back to the source, and so
// finds that one continues the other. It also finds the opposite: a column with the same name and
// other values.
//
// ../../doc.go defines "backlog".

// reshapeBacklog returns the conversion of waiting records to the columns of the new input, and
// reports whether there is one. The conversion also covers timestamps whose precision changes
// (DigitEdits).
//
// stored describes the waiting records, and input the new ones. The field Values of each lists its
// columns. stored.Unread lists the columns that the old pipeline never read, and may therefore have
// left null.
func reshapeBacklog(p diff.Pair, stored, input blueprint.Backlog) (*keyed.Reshaping, bool) {
	// The changes of a table are converted as stored rows are, without the search for renames below.
	if stored.Changes {
		return p.StoredDigitEdits(verb.Left, stored.Values, input.Values).Reshaping(stored.Values, input.Values)
	}

	edits := p.DigitEdits(verb.Left, input.Values)
	read := inspect.ReadFromStored(p.Now, p.Is, verb.Left)
	were, are := inspect.ColumnNames(stored.Values), inspect.ColumnNames(input.Values)
	edits.Unread = slices.DeleteFunc(slices.Clone(are), read.Has)
	// A top whose stored rows never reach a reader again is not harmed by a missing column. Its own
	// migration decides how columns are matched, so no renames are searched here.
	if inspect.ShowsNoStoredRow(p.Now, p.Is) {
		return edits.Reshaping(stored.Values, input.Values)
	}

	// A new column that is read is a rename if a column that is gone had the same values.
	gone := diff.Without(were, slices.Concat(are, stored.Unread))
	for _, name := range diff.Without(are, slices.Concat(were, edits.Unread)) {
		if i := slices.IndexFunc(gone, func(former string) bool { return continuesColumn(p, former, name) }); i >= 0 {
			edits.Renamed[name] = gone[i]
			gone = slices.Delete(gone, i, i+1)
		}
	}
	return edits.Reshaping(stored.Values, input.Values)
}

// continuesRecords reports whether the new pipeline would have selected the stored records, and
// given them the same values in the columns that it reads. A Selection describes which records of
// the sources reach a stream, as by the conditions of its filters.
func continuesRecords(p diff.Pair, columns *keyed.Reshaping, read needed.Columns) bool {
	names := inspect.ColumnNames(columns.To)
	differs := func(name string) bool { return read.Has(name) && !continuesColumn(p, columns.StoredName(name), name) }
	return names != nil && !slices.ContainsFunc(names, differs) &&
		provenance.Selection(p.Now, p.Is.From).Continues(provenance.Selection(p.Before, p.Was.From))
}

// continuesColumn reports whether a column of the new input has the values of one of the stored
// input.
func continuesColumn(p diff.Pair, stored, name string) bool {
	return inputColumn(p.Now, p.Is, name).Continues(inputColumn(p.Before, p.Was, stored))
}

// redefines reports whether the new pipeline may give a column other values than the converted
// records have.
func redefines(p diff.Pair, columns *keyed.Reshaping, name string) bool {
	if continuesColumn(p, columns.StoredName(name), name) {
		return false
	}
	// The conversion handles another precision of a timestamp, so the comparison ignores it.
	if _, isCast := columns.Casts[name]; isCast {
		p = p.WithoutDigits()
	}
	// The values are also the same if equal steps compute this one column in both plans.
	inputs := diff.NewColumnPaths(&diff.Paths{From: p.Before, To: p.Now, StopAtAggregates: true})
	return !inputs.SameInputs(p.Was.From, p.Is.From, needed.Columns{}.With(name))
}

// inputColumn returns a description of how a column of the input of o is computed from the sources.
// It returns nil if the column has no SQL type.
func inputColumn(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, name string) *provenance.Term {
	definition := provenance.Input{Pipeline: b, Streams: o.From}.Definition(name)
	if definition.Type == "" {
		return nil
	}
	return provenance.Value(b, o.From, steps.Tree{Op: steps.Field, Name: name, Type: definition.Type})
}
