package needed

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// step reads one column, or the whole value, and passes on all columns but one.
type step struct {
	inputs       []*step
	reads, drops string
}

const wholeValue = "*"

// isNeeded follows every path from s.
func isNeeded(all []*step, s *step, column string) bool {
	return slices.ContainsFunc(all, func(reader *step) bool {
		return slices.Contains(reader.inputs, s) && (reader.reads == column || reader.reads == wholeValue ||
			reader.drops != column && isNeeded(all, reader, column))
	})
}

func TestWalkAgreesWithASearchOfAllPaths(t *testing.T) {
	names := []string{"a", "b", "c", "d", wholeValue}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		all, edges := []*step{{}}, 0
		for range 8 {
			s := &step{reads: names[random.IntN(5)], drops: names[random.IntN(4)]}
			for range 1 + random.IntN(2) {
				s.inputs = append(s.inputs, all[random.IntN(len(all))])
				edges++
			}
			all = slices.Insert(all, random.IntN(len(all)+1), s)
		}

		calls := 0
		needs := Walk(all, func(s *step) []*step { return s.inputs }, func(s *step, _ int, results Columns) Columns {
			calls++
			if s.reads == wholeValue {
				return All()
			}
			return results.Without(s.drops).With(s.reads)
		})
		if calls != edges {
			t.Fatalf("seed %d: %d calls for %d edges", seed, calls, edges)
		}

		for i, s := range all {
			for _, column := range names {
				if got := needs[s].Results.Has(column); got != isNeeded(all, s, column) {
					t.Fatalf("seed %d: step %d needs %s: %t", seed, i, column, got)
				}
			}
		}
	}
}
