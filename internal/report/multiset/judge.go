package multiset

import (
	"cmp"
	"hash/maphash"

	"github.com/weirstream/weir/internal/report/verification"
)

// This file decides what differs, for the records with one hash.

// reporter adds the differences of a comparison to an output.
type reporter struct {
	*Comparison
	Outcome
	output *verification.Output
}

// copies counts the records with one content.
type copies struct {
	id    uint64
	count [classes]int64
	// actual and expected locate a sample of each side.
	actual, expected sampleRef
	// latest is the greatest timestamp of a Required record, and timely counts the Later ones up to it.
	// times is the sum of the hashed timestamps of the Required records, less those of the Present and
	// the timely ones. All three are 0 without Options.ComparesTimes.
	latest, timely int64
	times          uint64
}

func (r *reporter) addCopy(c *copies, e entry) {
	c.id = e.id
	c.count[e.class]++
	switch {
	case !e.class.isCounted():
	case e.class.isExpected():
		c.expected = e.sample
	default:
		c.actual = e.sample
	}
	if r.opts.ComparesTimes {
		c.addTime(e.class, int64(e.row), maphash.Comparable(r.seed, e.row))
	}
}

func (c *copies) addTime(class Class, at int64, hash uint64) {
	switch {
	case class == Required:
		c.latest, c.times = max(c.latest, at), c.times+hash
	case class == Present:
		c.times -= hash
	case class == Later && at <= c.latest:
		c.timely, c.times = c.timely+1, c.times-hash
	}
}

// unmatched is a number of records for which a match is sought.
type unmatched int64

// match takes away as many records as it can, up to most, and returns their number.
func (u *unmatched) match(most int64) int64 {
	n := min(int64(*u), max(most, 0))
	*u -= unmatched(n)
	return n
}

func (r *reporter) judgeCopies(c *copies) error { return cmp.Or(r.judgeExpected(c), r.judgeActual(c)) }

// judgeExpected finds the matches of the expected records in the range.
func (r *reporter) judgeExpected(c *copies) error {
	n := &c.count
	left := unmatched(n[Required] + n[Expirable])
	r.output.Equal += left.match(n[Present] + n[Foreign] + n[Spare])
	crossed := left.match(n[Earlier] - n[Optional] - n[UnsureOptional])
	r.output.Equal += crossed
	if c.times == 0 && c.timely == int64(left) {
		r.output.Equal += left.match(c.timely)
	}
	r.Expired += left.match(n[Expirable])

	later := left.match(n[Later])
	unsure := left.match(n[Earlier] + n[UnsureEarlier] - n[Optional] - crossed)
	if unsure > 0 {
		r.Unsure += unsure
		r.Suspects.add(c.id)
	}
	if err := r.count(int64(left), verification.Missing, Required, noSample, c.expected); err != nil || later == 0 {
		return err
	}
	if r.opts.Previous.clears(c.id) {
		r.output.Changing += later
		return nil
	}
	r.Suspects.add(c.id)
	return r.count(later, verification.Missing, Later, noSample, c.expected)
}

// judgeActual finds the matches of the actual records in the range.
func (r *reporter) judgeActual(c *copies) error {
	n := &c.count
	wanted, own := n[Required]+n[Expirable], unmatched(n[Present])
	foreign := max(n[Foreign]-(wanted-own.match(wanted)), 0)
	crossed := own.match(n[Optional] - n[Earlier] - n[UnsureEarlier])
	r.Unsure += own.match(n[Optional] + n[UnsureOptional] - n[Earlier] - crossed)

	surplus := verification.Extra
	if wanted+n[Optional]+n[UnsureOptional] > 0 {
		surplus = verification.Repeated
	}
	if err := r.count(int64(own), surplus, Present, c.actual, noSample); err != nil {
		return err
	}
	return r.count(foreign, surplus, Foreign, c.actual, noSample)
}

// lastRows has the last record of one key on each side.
type lastRows struct {
	actual, expected entry
	// hasLater is true if the key has a Later record, and laterMatches if one equals the expected row.
	hasLater, laterMatches bool
}

func (l *lastRows) add(e entry) {
	switch {
	case e.class == Later:
		l.hasLater, l.laterMatches = true, l.laterMatches || e.row == l.expected.row
	case e.class.isExpected():
		l.expected = e
	default:
		l.actual = e
	}
}

func (r *reporter) judgeRows(l *lastRows) error {
	have, want := l.actual, l.expected
	switch {
	case have.row == want.row, l.laterMatches:
		r.output.Equal += int64(min(want.row, 1))
	case l.hasLater && r.opts.IsCompacted:
		r.output.Changing++
	case have.sample == noSample && want.class == Expirable:
		r.Expired++
	case have.row == 0:
		return r.count(1, verification.Missing, have.class, noSample, want.sample)
	case want.row == 0:
		return r.count(1, verification.Extra, have.class, have.sample, noSample)
	default:
		return r.count(1, verification.Different, have.class, have.sample, want.sample)
	}
	return nil
}

// count adds n records with a fault, and at most one example. cause is the class of the record that
// causes the fault.
func (r *reporter) count(n int64, f verification.Fault, cause Class, actual, expected sampleRef) error {
	isExample := false
	for range n {
		r.Suspects.noteFault(cause)
		switch cause {
		case Foreign:
			isExample = r.output.CountInDoubt(f, r.opts.Foreign) || isExample
		case Later:
			isExample = r.output.CountInDoubt(f, suspectDoubt) || isExample
		default:
			isExample = r.output.Count(f) || isExample
		}
	}
	if !isExample {
		return nil
	}

	have, err := r.samples.read(actual)
	if err != nil {
		return err
	}
	want, err := r.samples.read(expected)
	if err != nil {
		return err
	}
	example := r.opts.Describe(have, want)
	example.Fault = f
	r.output.Examples = append(r.output.Examples, example)
	return nil
}
