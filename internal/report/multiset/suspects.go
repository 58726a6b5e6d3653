package multiset

import "hash/maphash"

// An expected record that matches only a Later one was either on its way, or is lost and has an equal
// successor. A second comparison, up to a point after that Later record, tells which: a lost record is
// still lacking there. The second comparison has records on their way too. If their content was no
// suspect in the first one, they are results of the input in between, and so are left to the next run.

// suspectDoubt is the doubt about an expected record whose match is an unproven Later one.
const suspectDoubt = "the job has written an equal record after the compared checkpoint, " +
	"which may be the missing one or a new one"

// maxSuspects limits the contents in Suspects. Beyond it, each content counts as a suspect.
const maxSuspects = 100_000

// Suspects is the set of contents for which a comparison had to rely on Later records, or on unsure ones.
type Suspects struct {
	seed maphash.Seed
	ids  map[uint64]bool
	// hasRecords is true if a record is missing unless a Later one is its match, and hasFaults if another
	// record differs.
	hasRecords, hasFaults bool
}

func newSuspects(seed maphash.Seed) *Suspects { return &Suspects{seed: seed, ids: map[uint64]bool{}} }

// NeedDecision reports whether the suspects are the only differences, and there is one. s may be nil.
func (s *Suspects) NeedDecision() bool { return s != nil && s.hasRecords && !s.hasFaults }

// noteFault notes a difference. cause is the class of the record that causes it.
func (s *Suspects) noteFault(cause Class) {
	s.hasRecords, s.hasFaults = s.hasRecords || cause == Later, s.hasFaults || cause != Later
}

func (s *Suspects) add(id uint64) {
	if len(s.ids) < maxSuspects {
		s.ids[id] = true
	}
}

// clears reports whether the comparison has found all expected records with a content. s may be nil.
func (s *Suspects) clears(id uint64) bool { return s != nil && len(s.ids) < maxSuspects && !s.ids[id] }
