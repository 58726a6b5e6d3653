package multiset

import "github.com/weirstream/weir/internal/report/verification"

// This file decides what differs, for the records with one hash.

// reporter adds the differences of a comparison to an output.
type reporter struct {
	*Comparison
	output  *verification.Output
	expired int64
}

// copies counts the records with one content.
type copies struct {
	count [classes]int64
	// actual and expected locate a sample of each side.
	actual, expected sampleRef
}

func (c *copies) add(e entry) {
	c.count[e.class]++
	switch {
	case !e.class.isCounted():
	case e.class.isExpected():
		c.expected = e.sample
	default:
		c.actual = e.sample
	}
}

func (r *reporter) judgeCopies(c *copies) error {
	n := &c.count
	wanted := n[Required] + n[Expirable]
	spare := n[Spare] + max(n[Earlier]-n[Optional], 0)
	absent := max(wanted-n[Present]-n[Foreign]-spare, 0)
	expired := min(absent, n[Expirable])
	r.output.Equal += wanted - absent
	r.expired += expired

	own := max(n[Present]-wanted-max(n[Optional]-n[Earlier], 0), 0)
	foreign := max(n[Foreign]-max(wanted-n[Present], 0), 0)
	surplus := verification.Extra
	if wanted+n[Optional] > 0 {
		surplus = verification.Repeated
	}

	if err := r.count(absent-expired, verification.Missing, Required, noSample, c.expected); err != nil {
		return err
	}
	if err := r.count(own, surplus, Present, c.actual, noSample); err != nil {
		return err
	}
	return r.count(foreign, surplus, Foreign, c.actual, noSample)
}

// lastRows has the last record of one key on each side.
type lastRows struct {
	actual, expected entry
	// hasSpare is true if the key has a Spare record, and spareMatches if one equals the expected row.
	hasSpare, spareMatches bool
}

func (l *lastRows) add(e entry) {
	switch {
	case e.class == Spare:
		l.hasSpare, l.spareMatches = true, l.spareMatches || e.row == l.expected.row
	case e.class.isExpected():
		l.expected = e
	default:
		l.actual = e
	}
}

func (r *reporter) judgeRows(l *lastRows) error {
	have, want := l.actual, l.expected
	switch {
	case have.row == want.row, l.spareMatches:
		r.output.Equal += int64(min(want.row, 1))
	case l.hasSpare && r.opts.IsCompacted:
		r.output.Changing++
	case have.sample == noSample && want.class == Expirable:
		r.expired++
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
		if cause == Foreign {
			isExample = r.output.CountInDoubt(f, r.opts.Foreign) || isExample
		} else {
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
