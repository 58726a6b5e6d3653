package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// reshapeBacklog is keyed.NewReshaping for the records that wait for an operator.
func (p operatorPair) reshapeBacklog(stored, input blueprint.Backlog) (*keyed.Reshaping, bool) {
	if stored.Changes {
		return p.storedDigitEdits(verb.Left, stored.Values, input.Values).Reshaping(stored.Values, input.Values)
	}

	edits := p.digitEdits(verb.Left, input.Values)
	read := readFromStored(p.now, p.is, verb.Left)
	were, are := columnNames(stored.Values), columnNames(input.Values)
	edits.Unread = slices.DeleteFunc(slices.Clone(are), read.Has)
	if showsNoStoredRow(p.now, p.is) { // its own migration decides on the names
		return edits.Reshaping(stored.Values, input.Values)
	}

	gone := without(were, slices.Concat(are, stored.Unread))
	for _, name := range without(are, slices.Concat(were, edits.Unread)) {
		if i := slices.IndexFunc(gone, func(former string) bool { return p.continuesColumn(former, name) }); i >= 0 {
			edits.Renamed[name] = gone[i]
			gone = slices.Delete(gone, i, i+1)
		}
	}
	return edits.Reshaping(stored.Values, input.Values)
}

func columnNames(values keyed.Values) (names []string) {
	for _, column := range values.Columns {
		names = append(names, column[0])
	}
	return names
}

// continuesRecords reports whether the new pipeline would have selected the stored records, and given
// them the same values in the columns that it reads.
func (p operatorPair) continuesRecords(columns *keyed.Reshaping, read needed.Columns) bool {
	names := columnNames(columns.To)
	differs := func(name string) bool { return read.Has(name) && !p.continuesColumn(columns.StoredName(name), name) }
	return names != nil && !slices.ContainsFunc(names, differs) &&
		provenance.Selection(p.now, p.is.From).Continues(provenance.Selection(p.before, p.was.From))
}

// continuesColumn reports whether a column of the new input has the values of one of the stored input.
func (p operatorPair) continuesColumn(stored, name string) bool {
	return inputColumn(p.now, p.is, name).Continues(inputColumn(p.before, p.was, stored))
}

// redefines reports whether the new pipeline may give a column other values than the converted records have.
func (p operatorPair) redefines(columns *keyed.Reshaping, name string) bool {
	if p.continuesColumn(columns.StoredName(name), name) {
		return false
	}
	if _, isCast := columns.Casts[name]; isCast {
		p = p.withoutDigits()
	}
	inputs := newColumnPaths(&paths{from: p.before, to: p.now, stopAtAggregates: true})
	return !inputs.sameInputs(p.was.From, p.is.From, needed.Columns{}.With(name))
}

// inputColumn returns what a column of the input of o is computed from. It returns nil without a SQL type.
func inputColumn(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint, name string) *provenance.Term {
	definition := provenance.Input{Pipeline: b, Streams: o.From}.Definition(name)
	if definition.Type == "" {
		return nil
	}
	return provenance.Value(b, o.From, steps.Tree{Op: steps.Field, Name: name, Type: definition.Type})
}
