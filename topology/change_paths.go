package topology

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/stage"
)

// paths compares the paths that records take through two versions of a pipeline. Two operators are
// equal if their descriptions are, whatever their names. No description is taken apart.
type paths struct {
	// Each path of from must also exist in to.
	from, to *Blueprint
	// stopAtAggregates ends a path at an aggregate, whose results are no longer the same records.
	stopAtAggregates bool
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
func (p *paths) sameInputs(a, b []string) bool { return eachMatches(a, b, p.sameStream) }

func (p *paths) sameStream(a, b string) bool {
	x, y := p.from.operator(a), p.to.operator(b)
	if x == nil || y == nil {
		x, y := p.from.source(a), p.to.source(b)
		return x != nil && y != nil && a == b && x.Format == y.Format
	}
	return p.remember(a, b, func() bool { return x.Does == y.Does && (p.endsAt(x) || p.sameInputs(x.From, y.From)) })
}

// sameReaders reports whether each path from the stream a to a sink also leaves the stream b.
func (p *paths) sameReaders(a, b string) bool {
	return p.remember(a, b, func() bool {
		operators, sinks := p.from.readers(a)
		otherOperators, otherSinks := p.to.readers(b)
		return eachMatches(operators, otherOperators, p.sameReader) &&
			eachMatches(sinks, otherSinks, func(x, y *SinkBlueprint) bool { return x.Topic == y.Topic && x.Format == y.Format })
	})
}

// sameReader is sameReaders for the paths that begin with the operators a and b.
func (p *paths) sameReader(a, b *OperatorBlueprint) bool {
	return a.Does == b.Does && a.Key == b.Key && (p.endsAt(a) || p.sameReaders(a.Name, b.Name))
}

func (p *paths) endsAt(o *OperatorBlueprint) bool {
	name, _, _ := strings.Cut(o.stateVerb(), kindSeparator)
	return p.stopAtAggregates && name == layoutVerb
}

// readers returns the operators and the sinks that read a stream. It omits the stages.
func (b *Blueprint) readers(stream string) (operators []*OperatorBlueprint, sinks []*SinkBlueprint) {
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

func (b *Blueprint) source(name string) *SourceBlueprint {
	if i := slices.IndexFunc(b.Sources, func(s SourceBlueprint) bool { return s.Name == name }); i >= 0 {
		return &b.Sources[i]
	}
	return nil
}
