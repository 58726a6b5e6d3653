package verbstate

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// A job has summed 99 orders of 10, and an edit adds a count to get their average. After one more
// order, the sum is 1,000 and the count is 1. No pipeline gives that row for any input, so the edit
// needs the user's consent. The verb tells of such a field by a warning.

// MixesPeriods reports whether f is an added field that lacks the earlier records, and needs consent
// for that. If the step loses a field too, the consent to that loss covers the field that replaces it.
func (s *Result) MixesPeriods(f verb.FieldChange) bool {
	return f.Fate == verb.New && f.Warning != "" && !slices.ContainsFunc(s.Fields, Loses)
}

// Loses reports whether the stored values of a field are discarded.
func Loses(f verb.FieldChange) bool { return f.Fate == verb.Dropped || f.Fate == verb.Incompatible }

// declineMixedPeriods gives up the state if the user has answered such an edit with --drop-state. All
// fields then start together.
func (s *Result) declineMixedPeriods() {
	if !s.converts && slices.ContainsFunc(s.Fields, s.MixesPeriods) {
		s.include(verb.Comparison{Refusal: "its stored aggregates include records that the added ones lack"})
	}
}
