package regex

// maxTrail limits the marks of one search. Only a long match, or a long part of a text that might
// still become one, needs many.
const maxTrail = 16 << 10

// mark notes a step that has moved a thread or set a position.
type mark struct {
	at      int
	origins originsID
}

// startAt returns the state in which a search from text[at] on starts.
func (a *automaton) startAt(text []byte, at int) row {
	if at == 0 || a.assertions == 0 {
		return a.starts[afterNothing]
	}
	return a.starts[contextAfter(rune(text[at-1]))] // assertions treat all beyond ASCII alike
}

// stepAt returns the step from a state for any character, and the size of that character. The step
// leads to unknown if the automaton has no room for it.
func (a *automaton) stepAt(from row, text []byte) (step, int) {
	class, size := a.alphabet.classOf(text)
	if s := a.steps[from+row(class)]; s.to != unknown {
		return s, size
	}
	return a.compute(from, class), size
}

// contains reports whether a match starts at text[at] or later. ok is false if the automaton gives up.
func (a *automaton) contains(text []byte, at int) (found, ok bool) {
	for from := a.startAt(text, at); ; {
		steps, classes := a.steps, &a.alphabet.ofByte
		for ; at < len(text); at++ {
			s := steps[from+row(classes[text[at]])]
			if s.to <= unknown || s.match != 0 {
				break
			}
			if s.to == from {
				at += a.repeats(s, text[at+1:])
			}
			from = s.to
		}

		s, size := a.stepAt(from, text[at:])
		if s.to <= unknown || s.match != 0 {
			return s.match != 0, s.to != unknown
		}
		from, at = s.to, at+size
	}
}

// find returns the first match that starts at text[at] or later, or nil. It appends the match to
// a.shared.positions. ok is false if the automaton gives up.
func (a *automaton) find(text []byte, at int) (match []int, ok bool) {
	// A later match replaces an earlier one, because only threads that win over that one go on.
	var end mark
	trail, marksBeforeEnd := a.shared.trail[:0], 0
	for from := a.startAt(text, at); from != finished; {
		s, size := step{}, 1
		// Most steps are computed already, and leave no mark.
		for steps, classes := a.steps, &a.alphabet.ofByte; at < len(text); at++ {
			s = steps[from+row(classes[text[at]])]
			if s.to <= unknown || s.threads != 0 || s.match != 0 {
				break
			}
			if s.to == from {
				at += a.repeats(s, text[at+1:])
			}
			from = s.to
		}
		if s.to == unknown || at == len(text) {
			s, size = a.stepAt(from, text[at:])
		}
		if s.to == unknown || len(trail) == maxTrail {
			a.shared.trail = trail
			return nil, false
		}

		if from <= a.lastStart {
			trail = trail[:0]
		}
		if s.to == from && s.threads == 0 && size == 1 {
			at += a.repeats(s, text[at+1:])
		}
		if s.match != 0 {
			end, marksBeforeEnd = mark{at, s.match}, len(trail)
		}
		if s.threads != 0 {
			trail = append(trail, mark{at, s.threads})
		}
		from, at = s.to, at+size
	}

	a.shared.trail = trail
	if end.origins == 0 {
		return nil, true
	}
	return a.traceBack(end, trail[:marksBeforeEnd]), true
}

// repeats returns how many bytes at the start of text take the step s, which stays in its state.
// These lookups do not wait for each other, so they are faster than those that change the state.
func (a *automaton) repeats(s step, text []byte) int {
	steps, classes := a.steps[s.to:], &a.alphabet.ofByte
	for i, c := range text {
		if steps[classes[c]] != s {
			return i
		}
	}
	return len(text)
}

// traceBack returns the positions of a match. It follows the thread of the match back to its start.
// A repeated group has the positions that were set last, which are found first.
func (a *automaton) traceBack(end mark, trail []mark) []int {
	all := a.shared.positions
	for range a.positions {
		all = append(all, -1)
	}
	a.shared.positions = all

	match := all[len(all)-a.positions : len(all) : len(all)]
	for m, thread := end, 0; ; m, trail = trail[len(trail)-1], trail[:len(trail)-1] {
		o := a.origins[m.origins][thread]
		for _, position := range []byte(o.sets) {
			if match[position] < 0 {
				match[position] = m.at
			}
		}
		if o.thread == newThread {
			match[0], match[1] = m.at, end.at
			return match
		}
		thread = o.thread
	}
}
