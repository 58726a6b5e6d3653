package query

import (
	"math"
	"slices"
)

// Plan tells which order to scan, and which ranges of it, to find the rows that match a filter.
type Plan struct {
	Filter *Filter
	Order  *Order
	// Descending reverses the order.
	Descending bool
	ranges     []Range
}

// Plan chooses the order to scan for f. It prefers the order with the most leading columns on which
// f has an equality condition. Among those it prefers one with a range condition, such as .gte, on
// the next column. If that leaves a tie, the key comes first, and then the indexes as they are
// declared.
func (f *Filter) Plan(descending bool) *Plan {
	best := f.schema.Key
	for _, index := range f.schema.Indexes {
		if f.score(index) > f.score(best) {
			best = index
		}
	}
	return &Plan{Filter: f, Order: best, Descending: descending, ranges: f.rangesIn(best)}
}

// score rates how well an order serves f. Each leading column with an equality condition counts 2,
// and a range condition on the next column counts 1. If all columns of the key have an equality
// condition, the key beats every index.
func (f *Filter) score(o *Order) int {
	for i, name := range o.Names {
		switch c := f.conditionOf(name); {
		case c == nil:
			return 2 * i
		case !c.equality:
			return 2*i + 1
		}
	}
	if o == f.schema.Key {
		return math.MaxInt
	}
	return 2 * len(o.Names)
}

// rangesIn returns the ranges of o's entries that can match f. Each leading column with a condition
// narrows them, up to and including the first that is no equality. It stops earlier if there would
// be more than maxRanges.
func (f *Filter) rangesIn(o *Order) []Range {
	ranges := []Range{Prefixed(o.Prefix)}
	for _, name := range o.Names {
		c := f.conditionOf(name)
		if c == nil || len(ranges)*len(c.ranges) > maxRanges {
			break
		}

		var narrowed []Range
		for _, outer := range ranges {
			for _, r := range c.ranges {
				narrowed = append(narrowed, Range{slices.Concat(outer.From, r.From), slices.Concat(outer.From, r.To)})
			}
		}
		ranges = narrowed
		if !c.equality {
			break
		}
	}
	return ranges
}

// Ranges returns the ranges that remain to be scanned, in the order of the scan. The parameter
// start is the first entry to include. If it is empty, the scan has not begun, and all ranges
// remain.
func (p *Plan) Ranges(start []byte) []Range {
	rest := Prefixed(p.Order.Prefix)
	switch {
	case len(start) == 0:
	case p.Descending:
		// To is exclusive, so the appended zero makes the range include start.
		rest.To = append(slices.Clip(start), 0)
	default:
		rest.From = start
	}

	ranges := intersect(p.ranges, []Range{rest})
	if p.Descending {
		slices.Reverse(ranges)
	}
	return ranges
}
