package verbstate

import (
	"time"

	"github.com/weirstream/weir/topology/verb"
)

// A percentile that has rounded its values cannot become exact, and a list that was cut cannot become
// whole. But most groups are so small that they have lost nothing, and only their entries can tell.
// Up to plan version 5, every percentile of a stream could round and every list had a length, so this
// also concerns an unedited pipeline with such state.

// exactChecker is a verb.State with aggregates.
type exactChecker interface {
	// ExactCheck returns a function that fails for a stored entry with an accumulator that must become
	// exact, and cannot. It returns nil if no accumulator becomes exact.
	ExactCheck(stored verb.State) func(verb.Entry) error
}

// checkExact makes the restore check the stored accumulators that become exact.
func (s *Result) checkExact() {
	checker, ok := s.state.(exactChecker)
	stored := s.stored
	if !ok || checker.ExactCheck(stored) == nil {
		return
	}
	if !s.converts {
		s.include(verb.Comparison{Refusal: "its stored percentiles may be rounded, or its lists cut"})
		return
	}

	s.checks = true
	s.include(verb.Comparison{Migrate: func(_, _ time.Time) verb.Migration {
		check := checker.ExactCheck(stored)
		return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) { return e.Value, true, check(e) }}
	}})
}
