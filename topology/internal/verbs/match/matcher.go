package match

import (
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/record"
)

// This file is the automaton of the verb. It offers one record to each partial match of a key,
// called a run. A run may take the record, end, or split if the record fits several steps of the
// pattern. The runs that began with the same record form an attempt.
//
// Many runs that behave alike may be parked: stored apart, with one proxy that advances for all of
// them. See parking.go.

// matcher advances the runs of a key by one record. It does not change the state.
type matcher struct {
	*plan
	eval    *evaluator
	parking *parking
	// overflow gets the attempts that do not fit.
	overflow *overflow
	// empty has the cells of a run without records.
	empty [][]byte
	// number is the number of the current record in its key, and taken is true once a run has taken
	// that record.
	number int64
	taken  bool
	// next collects the runs that exist after the current record, and bytes is their size.
	next  []run
	bytes int
	// parkedRuns is the number of parked runs, whose size is part of bytes.
	parkedRuns int
	// successors, seen and identity are scratch memory.
	successors []run
	seen       map[string]bool
	identity   []byte
}

// advance gives r to the runs of e and to a new attempt that starts with r. now is the event time
// of r, or that of the last taken record if r has arrived out of order. If the key has too many
// runs or bytes, older attempts take precedence; see limit.go.
func (m *matcher) advance(e *entry, r *record.Record, now int64) error {
	m.eval.load(r)
	m.number, m.taken, m.next, m.bytes = e.taken+1, false, m.next[:0], 0
	e.runs = append(e.runs, run{first: m.number, start: now, cells: m.empty})
	rest, err := m.advanceParked(e)
	if err != nil {
		return err
	}
	for len(rest) > 0 {
		var attempt []run
		attempt, rest = cutAttempt(rest)
		runs, bytes, used := len(m.next), m.bytes, len(m.eval.bytes)
		if err := m.advanceAttempt(attempt); err != nil {
			return err
		}
		if !m.exceeded() {
			continue
		}
		if m.cuts {
			m.overflow.cut++
		} else {
			m.overflow.discard(attempt[0].first, m.parkedRuns+runs)
		}
		m.next, m.bytes, m.eval.bytes = m.next[:runs], bytes, m.eval.bytes[:used]
	}
	e.runs, m.next = m.next, e.runs
	if m.taken {
		e.taken, e.last = m.number, now
	}
	return nil
}

// advanceParked advances the parked runs through their proxy, which is e.runs[0], and returns the
// runs that have yet to advance. If the proxy ends, so do the parked runs. If the proxy splits or
// completes, or the key reaches its limit of runs or bytes, each run must be treated on its own.
// The parked runs then return to e.runs, and none has advanced yet.
func (m *matcher) advanceParked(e *entry) (rest []run, err error) {
	m.parkedRuns = 0
	if e.parked.count() == 0 {
		return e.runs, nil
	}
	if err := m.advanceRun(e.runs[0]); err != nil {
		return nil, err
	}
	if len(m.successors) == 0 {
		e.parked.discard()
		return e.runs[1:], nil
	}

	proxy := m.successors[0]
	bytes := int(e.parked.bytes) + proxy.size()
	if len(m.successors) > 1 || proxy.step == complete || e.parked.count() >= m.limit || bytes > maxKeyBytes {
		err = m.parking.unpark(e)
		return e.runs, err
	}

	m.next, m.bytes, m.parkedRuns = append(m.next, proxy), bytes, e.parked.count()
	if m.taken {
		err = m.parking.follow(&e.parked.delta, &proxy, m.number, m.steps[proxy.step].Variable)
	}
	return e.runs[1:], err
}

func (m *matcher) exceeded() bool { return m.parkedRuns+len(m.next) > m.limit || m.bytes > maxKeyBytes }

// advanceAttempt advances each run of an attempt, and adds the resulting runs to m.next. If one of
// them completes the pattern, that run is the match of the attempt, and it alone is added. The
// successors of a single run all have different steps, so they need no check for duplicates.
func (m *matcher) advanceAttempt(attempt []run) error {
	runs, bytes := len(m.next), m.bytes
	clear(m.seen)
	for i := 0; i < len(attempt) && !m.exceeded(); i++ {
		if err := m.advanceRun(attempt[i]); err != nil {
			return err
		}
		if at := slices.IndexFunc(m.successors, func(r run) bool { return r.step == complete }); at >= 0 {
			m.next, m.bytes = append(m.next[:runs], m.successors[at]), bytes+m.successors[at].size()
			return nil
		}
		for _, r := range m.successors {
			if len(attempt) == 1 || m.isNew(&r) {
				m.next, m.bytes = append(m.next, r), m.bytes+r.size()
			}
		}
	}
	return nil
}

// isNew reports whether r differs from the runs that the attempt has already added to m.next, in
// its step, its count or a cell that a condition reads. If it equals one, both accept the same
// records, and the quantifiers prefer the earlier run, so r can never become the match. Without
// this check, a pattern such as a*? b*? c*? d would keep a run for each way to divide the records.
func (m *matcher) isNew(r *run) bool {
	m.identity = appendVarints(m.identity[:0], int64(r.step), int64(r.count))
	for i, c := range m.cells {
		if c.Tested {
			m.identity = sized.Append(m.identity, r.cells[i])
		}
	}
	if m.seen[string(m.identity)] {
		return false
	}
	m.seen[string(m.identity)] = true
	return true
}

// advanceRun sets m.successors to the runs that r becomes after the current record. If r cannot
// take the record, it stays unchanged if it is complete or the contiguity is relaxed. Otherwise it
// becomes complete if it is already a match, or ends. A run that began with this record just ends.
func (m *matcher) advanceRun(r run) error {
	m.successors = m.successors[:0]
	if r.step != complete {
		if err := m.offer(&r, r.step, r.count); err != nil {
			return err
		}
	}
	switch {
	case len(m.successors) > 0, r.first == m.number:
	case r.step == complete, m.relaxed:
		m.successors = append(m.successors, r)
	case m.mayEnd(r):
		r.step = complete
		m.successors = append(m.successors, r)
	}
	return nil
}

// mayEnd reports whether r is a match if it gets no further record.
func (p *plan) mayEnd(r run) bool { return r.step == complete || p.steps[r.step].mayEnd(r.count) }

// offer adds the ways in which r can take the record in a step that has count records, or in a
// later step. The preferred way comes first.
//
// A run may leave a step once that has its least number of records. A reluctant step prefers to
// leave, so the later steps are tried before it. Any other step is tried first. If that step has a
// greedy quantifier, such as * or +, and has taken the record, the later steps are not tried at
// all. The quantifier ? is not greedy, and tries both ways.
func (m *matcher) offer(r *run, index, count int) error {
	s := &m.steps[index]
	mayLeave := count >= s.Min && index+1 < len(m.steps)
	if mayLeave && s.Reluctant {
		if err := m.offer(r, index+1, 0); err != nil {
			return err
		}
	}
	took, err := m.take(*r, index, count)
	if err != nil || !mayLeave || s.Reluctant || took && s.greedy {
		return err
	}
	return m.offer(r, index+1, 0)
}

// take adds a successor of r if the step can take the record, and reports whether it can.
func (m *matcher) take(r run, index, count int) (fits bool, err error) {
	s := &m.steps[index]
	if count >= s.Max {
		return false, nil
	}
	fits, err = m.eval.fits(s, r.cells)
	if !fits {
		return false, err
	}
	r.step, r.count, r.resume = index, count+1, m.skip.resume(r.resume, m.number, s.Variable)
	if s.mustEnd(r.count) {
		r.step = complete
	} else if s.Max == rowpattern.Unbounded {
		// Further records do not change what the step accepts. With equal counts, isNew and
		// parking.alike can recognize equivalent runs.
		r.count = min(r.count, s.Min)
	}
	r.cells, err = m.eval.take(r.cells, s.Variable)
	m.successors, m.taken = append(m.successors, r), true
	return true, err
}
