package waiting

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The rule prune_exchange drops unread columns at a key change. For a sum of price by shop with a
// TTL, the records of a backlog may thus have only price, and not even shop. A checkpoint does not
// tell whether they were pruned, which depends on the parallelism and on the size of each record.
//
// So this file derives from a blueprint what ../../rewrite/prune.go derives from a graph. It does so
// for both plans, which makes the results equal if nothing was edited.

// needsPrunedColumn reports whether the new step of p needs a column that a key change may have
// dropped from the waiting records. stored has their columns, and columns converts them.
func needsPrunedColumn(p diff.Pair, stored keyed.Values, columns *keyed.Reshaping) bool {
	if !followsKeyChange(p.Before, p.Was) {
		return false
	}
	kept, need := newPruning(p.Before).keptFor(p.Was), newPruning(p.Now).keptFor(p.Is)
	if stored.Format == format.JSON.String() {
		isDropped := func(name string) bool { return !kept.Has(name) }
		return kept.Names() != nil && (need.Names() == nil || slices.ContainsFunc(need.Names(), isDropped))
	}

	// A row loses only its texts and untyped values. If the edit renames a column, p.Was may have
	// either name.
	return slices.ContainsFunc(inspect.ColumnNames(columns.To), func(name string) bool {
		former := columns.StoredName(name)
		shrinks := slices.Contains(stored.Columns, [2]string{former, row.String.String()}) ||
			slices.Contains(stored.Columns, [2]string{former, row.Any.String()})
		return shrinks && need.Has(name) && !kept.Has(former) && !kept.Has(name)
	})
}

// followsKeyChange reports whether o has a key change, or an operator upstream that passes values on.
func followsKeyChange(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	return slices.ContainsFunc(b.Operators, func(u blueprint.OperatorBlueprint) bool {
		if u.Key == "" || !u.Step.Keys[verb.Left].Given() || u.Step.ReadsAll {
			return false
		}
		return u.Name == o.Name || u.Step.Passes && b.Reaches(u.Name, o.From)
	})
}

// pruning finds the columns that pruning keeps in one plan.
type pruning struct {
	plan *blueprint.Blueprint
	// streams has the results of readOf so far.
	streams map[string]needed.Columns
}

func newPruning(b *blueprint.Blueprint) pruning { return pruning{b, map[string]needed.Columns{}} }

// keptFor returns the columns that the input of o is sure to have behind its key change.
func (p pruning) keptFor(o *blueprint.OperatorBlueprint) (columns needed.Columns) {
	isBranch := stepname.Owner(o.Name) != o.Name
	if o.Step.ReadsAll && !isBranch || p.plan.Operator(o.Name+stepname.Order) != nil {
		return needed.All()
	}
	if o.Step.Passes {
		columns = p.readOf(o.Name)
	}

	values := slices.Concat(o.Step.Columns, o.Step.Parts)
	for _, option := range o.Step.Options {
		values = append(values, option.Values...)
	}
	for _, v := range values {
		columns = withFieldsOf(columns, v.Tree)
	}
	return columns
}

// readOf returns the columns of a stream that its readers need. A sink and a table need all.
func (p pruning) readOf(stream string) needed.Columns {
	columns, known := p.streams[stream]
	if known {
		return columns
	}

	readers, sinks := inspect.Readers(p.plan, stream)
	if len(sinks) > 0 || p.plan.Operator(stream+stepname.Rows) != nil {
		return needed.All()
	}
	for _, o := range readers {
		columns = withFieldsOf(columns.Union(p.keptFor(o)), o.Step.Keys[verb.Left].Tree)
	}
	p.streams[stream] = columns
	return columns
}

// withFieldsOf returns columns with the fields that t may read.
func withFieldsOf(columns needed.Columns, t steps.Tree) needed.Columns {
	switch {
	case t.Op == steps.Field:
		return columns.With(t.Name)
	case t.Op == steps.Unchecked, t.Op == steps.Attribute && t.Name == dag.WholeValue:
		return needed.All()
	}
	for _, arg := range t.Args {
		columns = withFieldsOf(columns, arg)
	}
	return columns
}
