package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// paths compares the paths that records take through two versions of a pipeline. Two operators are
// equal if their steps are, whatever their names, their option order and the order of their
// fields.
type paths struct {
	// Each path of from must also exist in to.
	from, to *blueprint.Blueprint
	// stopAtAggregates ends a path at an aggregate, whose results are no longer the same records.
	stopAtAggregates bool
	// skipSelections makes sameInputs ignore the operators that pass or drop records without changing them.
	skipSelections bool
	// known holds the results so far, by pair of names. The number of paths can be exponential.
	known map[[2]string]bool
}

func (p *paths) remember(a, b string, compute func() bool) bool {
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

// eachMatches reports whether each element of some has a match in all.
func eachMatches[T any](some, all []T, match func(a, b T) bool) bool {
	for _, a := range some {
		if !slices.ContainsFunc(all, func(b T) bool { return match(a, b) }) {
			return false
		}
	}
	return true
}

// sameInputs reports whether each path from a source to one of the streams a also leads to one of b.
func (p *paths) sameInputs(a, b []string) bool {
	if p.skipSelections {
		a, b = beforeSelections(p.from, a), beforeSelections(p.to, b)
	}
	return eachMatches(beforeSorting(p.from, a), beforeSorting(p.to, b), p.sameStream)
}

// beforeSelections replaces each stream that only selects records by the streams that it selects from.
func beforeSelections(b *blueprint.Blueprint, streams []string) []string {
	return blueprint.Skipping(b, streams, func(o *blueprint.OperatorBlueprint) bool { return onlySelects(b, o) })
}

// onlySelects reports whether o, or the operator whose branch it is, changes no record.
func onlySelects(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	owner := b.Operator(stepname.Owner(o.Name))
	return owner != nil && owner.Step.OnlySelects()
}

// joinSides returns the inputs of o by side. right is nil unless o is a join.
func joinSides(o *blueprint.OperatorBlueprint) (left, right []string) {
	sides := blueprint.Sides(o)
	return sides[verb.Left], sides[verb.Right]
}

func (p *paths) sameOperator(a, b *blueprint.OperatorBlueprint) bool {
	if p.skipSelections {
		return a.Step.SameOptions(b.Step, verb.RoleSelection) && a.Step.SameColumns(b.Step)
	}
	return a.Step.SameOptions(b.Step) && a.Step.SameColumns(b.Step)
}

func (p *paths) sameStream(a, b string) bool {
	x, y := p.from.Operator(a), p.to.Operator(b)
	if x == nil || y == nil {
		x, y := p.from.Source(a), p.to.Source(b)
		return x != nil && y != nil && a == b && x.Format == y.Format
	}
	return p.remember(a, b, func() bool {
		xLeft, xRight := joinSides(x)
		yLeft, yRight := joinSides(y)
		return p.sameOperator(x, y) && (p.endsAt(x) || p.sameInputs(xLeft, yLeft) && p.sameInputs(xRight, yRight))
	})
}

// sameReaders reports whether each path from the stream a to a sink also leaves the stream b.
func (p *paths) sameReaders(a, b string) bool {
	return p.remember(a, b, func() bool {
		operators, sinks := readers(p.from, a)
		otherOperators, otherSinks := readers(p.to, b)
		return eachMatches(operators, otherOperators, p.sameReader) &&
			eachMatches(sinks, otherSinks, func(x, y *blueprint.SinkBlueprint) bool {
				return x.Topic == y.Topic && x.Format == y.Format
			})
	})
}

// sameReader is sameReaders for the paths that begin with the operators a and b.
func (p *paths) sameReader(a, b *blueprint.OperatorBlueprint) bool {
	return p.sameOperator(a, b) && a.Key == b.Key && (p.endsAt(a) || p.sameReaders(a.Name, b.Name))
}

func (p *paths) endsAt(o *blueprint.OperatorBlueprint) bool {
	return p.stopAtAggregates && (blueprint.Aggregates(o) || editsAsAggregate(o))
}

// readers returns the operators and the sinks that read a stream. It omits the stages.
func readers(b *blueprint.Blueprint, stream string) (
	operators []*blueprint.OperatorBlueprint, sinks []*blueprint.SinkBlueprint,
) {
	for i := range b.Operators {
		if o := &b.Operators[i]; slices.Contains(o.From, stream) && !stage.IsKind(o.StateKind) {
			operators = append(operators, o)
		}
	}
	for i := range b.Sinks {
		if slices.Contains(b.Sinks[i].From, stream) {
			sinks = append(sinks, &b.Sinks[i])
		}
	}
	return operators, sinks
}
