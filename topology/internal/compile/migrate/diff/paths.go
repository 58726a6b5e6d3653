package diff

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A stored record was made by the steps upstream of its operator, and will be read by the steps
// downstream. The rules must know which of the two an edit has changed:
//
//	orders -> map -> join -> filter -> sink
//	<- SameInputs -|      |- SameReaders ->
//
// Both tests go one way: each path of From must exist in To, which may have further ones. Swap the
// plans for the other direction.

// Paths compares the paths that records take through two versions of a pipeline. Two operators are
// equal if their steps are, whatever their names, their option order and the order of their
// fields.
type Paths struct {
	// Each path of From must also exist in To.
	From, To *blueprint.Blueprint
	// StopAtAggregates ends a path at an aggregate. An aggregate builds new rows, so the steps on one
	// side of it never see the records on the other side.
	StopAtAggregates bool
	// SkipSelections makes SameInputs ignore the operators that pass or drop records without changing
	// them.
	SkipSelections bool
	// known holds the results so far, by pair of names. The number of paths can be exponential.
	// SameInputs and SameReaders share this cache, so use one Paths for only one of them.
	known map[[2]string]bool
}

// remember returns the cached result for two names, and calls compute only the first time.
func (p *Paths) remember(a, b string, compute func() bool) bool {
	same, ok := p.known[[2]string{a, b}]
	if !ok {
		if p.known == nil {
			p.known = map[[2]string]bool{}
		}
		same = compute()
		p.known[[2]string{a, b}] = same
	}
	return same
}

// SameInputs reports whether each stream in a has a counterpart in b: a stream that is computed by
// equal steps from the same sources. a names streams of From, and b streams of To. It ignores
// operators that only sort.
func (p *Paths) SameInputs(a, b []string) bool {
	if p.SkipSelections {
		a, b = inspect.BeforeSelections(p.From, a), inspect.BeforeSelections(p.To, b)
	}
	return EachMatches(inspect.BeforeSorting(p.From, a), inspect.BeforeSorting(p.To, b), p.sameStream)
}

// SameOperator reports whether a and b have the same options and columns. It ignores options that
// affect only timing, and with SkipSelections those that only select records.
func (p *Paths) SameOperator(a, b *blueprint.OperatorBlueprint) bool {
	if p.SkipSelections {
		return a.Step.SameOptions(b.Step, verb.RoleSelection) && a.Step.SameColumns(b.Step)
	}
	return a.Step.SameOptions(b.Step) && a.Step.SameColumns(b.Step)
}

// sameStream reports whether the same steps compute a and b. A name that is no operator is a
// source, which must keep its name and its format.
func (p *Paths) sameStream(a, b string) bool {
	x, y := p.From.Operator(a), p.To.Operator(b)
	if x == nil || y == nil {
		x, y := p.From.Source(a), p.To.Source(b)
		return x != nil && y != nil && a == b && x.Format == y.Format
	}
	return p.remember(a, b, func() bool {
		xLeft, xRight := inspect.JoinSides(x)
		yLeft, yRight := inspect.JoinSides(y)
		return p.SameOperator(x, y) && (p.endsAt(x) || p.SameInputs(xLeft, yLeft) && p.SameInputs(xRight, yRight))
	})
}

// SameReaders reports whether each reader of the stream a in From has an equal reader of b in To,
// and so on down to the sinks. Two sinks are equal if they have the same topic and format.
func (p *Paths) SameReaders(a, b string) bool {
	return p.remember(a, b, func() bool {
		operators, sinks := inspect.Readers(p.From, a)
		otherOperators, otherSinks := inspect.Readers(p.To, b)
		return EachMatches(operators, otherOperators, p.SameReader) &&
			EachMatches(sinks, otherSinks, func(x, y *blueprint.SinkBlueprint) bool {
				return x.Topic == y.Topic && x.Format == y.Format
			})
	})
}

// SameReader reports whether the operators a and b do the same, and for each path from a to a sink
// there is an equal path from b.
func (p *Paths) SameReader(a, b *blueprint.OperatorBlueprint) bool {
	return p.SameOperator(a, b) && a.Key == b.Key && (p.endsAt(a) || p.SameReaders(a.Name, b.Name))
}

// endsAt reports whether StopAtAggregates ends a path at o. A top that keeps the last row of each
// key counts too if it is an aggregate in plans of version 0.
func (p *Paths) endsAt(o *blueprint.OperatorBlueprint) bool {
	return p.StopAtAggregates && (o.Aggregates() || inspect.EditsAsAggregate(o))
}

// BothSidesChanged reports whether a is a join, and the paths to both of its sides differ from
// those of b. Such a join would match records of the old form with those of the new one.
func (p *Paths) BothSidesChanged(a, b *blueprint.OperatorBlueprint) bool {
	aLeft, aRight := inspect.JoinSides(a)
	bLeft, bRight := inspect.JoinSides(b)
	return aRight != nil && bRight != nil && !p.SameInputs(aLeft, bLeft) && !p.SameInputs(aRight, bRight)
}

// ChangedAround reports whether both the steps that made the input of was and the steps that would
// now read it have changed.
func ChangedAround(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) bool {
	// inputs compares the steps upstream, and readers compares this step and those downstream. Both
	// stop at an aggregate, which does not pass its input records on.
	inputs := &Paths{From: before, To: now, StopAtAggregates: true}
	readers := &Paths{From: now, To: before, StopAtAggregates: true}
	return !inputs.SameInputs(was.From, is.From) && !readers.SameReader(is, was)
}

// ReadAsBefore reports whether the records stored in a, a step of From, only take paths that those
// in b, a step of To, take too. With the new plan as From, that means that the new pipeline reads
// the stored records as the old one would have.
//
// The paths begin where a stored record goes next. The stage Rows and the stage Merge of a
// foreign-key join hold results, so for total.rows they begin at the readers of total. The stage
// Order and the operator itself hold input, so for total.order they begin at total.
func (p *Paths) ReadAsBefore(a, b *blueprint.OperatorBlueprint) bool {
	switch a.StateKind {
	case stage.Rows, stage.Merge:
		return p.SameReaders(stepname.Owner(a.Name), stepname.Owner(b.Name))
	case stage.Order:
		a, b = p.From.Operator(stepname.Owner(a.Name)), p.To.Operator(stepname.Owner(b.Name))
	}
	return a != nil && b != nil && p.SameReader(a, b)
}
