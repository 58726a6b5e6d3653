package regex

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
)

// Package regexp runs its program as a list of threads. A thread is a position in the program, and
// of two threads that reach a match, the earlier one in the list wins. The next list depends only on
// the current list and on the characters around the position in the text. So this file computes each
// such step once, when a text first needs it, and stores it in a table.
//
// A state holds no positions of groups. Each step records instead where its threads come from, and
// search.go follows those origins backward from the match.

// automaton is a deterministic automaton for one program, which grows as it is used.
type automaton struct {
	program  *syntax.Prog
	alphabet *alphabet
	// positions is the length of a match.
	positions int
	// assertions has all those that the program contains. anchored is true if a match can start only
	// at the start of the text.
	assertions syntax.EmptyOp
	anchored   bool

	// steps has a row for each state, with a step for each class of characters.
	steps  []step
	states []state
	rows   map[state]row
	// starts has the state in which a search starts, for each context. Those states have no threads,
	// and no other state has a row up to lastStart.
	starts    [contexts]row
	lastStart row

	origins   [][]origin
	originIDs map[string]originsID

	// bytes estimates the memory of the steps, the states and the origins.
	bytes  int
	shared *shared
}

// row is the index of the first step of a state.
type row int32

// Two rows stand for no state. A step leads to unknown until it is computed, and to finished if no
// further match is possible.
const unknown, finished row = 0, -1

type state struct {
	// threads has the index of an instruction for each thread, in two bytes.
	threads string
	before  context
	// searching is true if a match may still start, in a new thread after all others.
	searching bool
}

// step is what happens at one character, or at the end of the text.
type step struct {
	to row
	// threads has the origin of each thread of the next state. It is 0 if each thread keeps its place
	// in the list, and sets no position.
	threads originsID
	// match has the origin of a match that ends before the character. It is 0 without such a match.
	match originsID
}

// originsID is an index into automaton.origins.
type originsID uint16

// origin tells how a step arrives at a thread or at a match.
type origin struct {
	// thread is an index into the threads before the step, or newThread.
	thread int
	// sets has a byte for each index of a match that gets the position before the character.
	sets string
}

const newThread = -1

// context is the previous character, as far as assertions can tell characters apart.
type context uint8

const (
	afterOther context = iota
	afterWord
	afterNewline
	afterNothing
	contexts
)

// noRune stands for the character before the start of the text, and for the one after its end.
const noRune = -1

func contextAfter(r rune) context {
	switch {
	case r == noRune:
		return afterNothing
	case r == '\n':
		return afterNewline
	case syntax.IsWordChar(r):
		return afterWord
	}
	return afterOther
}

func (c context) example() rune { return [contexts]rune{' ', 'a', '\n', noRune}[c] }

func newAutomaton(program *syntax.Prog, classes *alphabet, groups int, memory *shared) *automaton {
	a := &automaton{
		program: program, alphabet: classes, positions: 2 * (groups + 1), shared: memory,
		anchored: program.StartCond()&syntax.EmptyBeginText != 0,
		rows:     map[state]row{}, origins: [][]origin{nil}, originIDs: map[string]originsID{},
	}
	for _, inst := range program.Inst {
		if inst.Op == syntax.InstEmptyWidth {
			a.assertions |= syntax.EmptyOp(inst.Arg)
		}
	}

	a.rowOf(state{}) // takes the row unknown
	for before := range contexts {
		a.starts[before] = a.rowOf(state{before: a.relevant(before), searching: true})
	}
	a.lastStart = slices.Max(a.starts[:])
	return a
}

// relevant returns afterOther if no assertion of the program tells c from it. That saves states.
func (a *automaton) relevant(c context) context {
	needs := [contexts]syntax.EmptyOp{
		afterWord:    syntax.EmptyWordBoundary | syntax.EmptyNoWordBoundary,
		afterNewline: syntax.EmptyBeginLine,
		afterNothing: syntax.EmptyBeginLine | syntax.EmptyBeginText,
	}
	if a.assertions&needs[c] == 0 {
		return afterOther
	}
	return c
}

// compute stores and returns a step. The step leads to unknown if the memory is used up.
func (a *automaton) compute(from row, class uint16) step {
	if a.bytes >= maxAutomatonBytes || !a.shared.budget.admitsStep() {
		return step{}
	}

	r, s := a.alphabet.examples[class], a.states[int(from)/len(a.alphabet.examples)]
	e := &a.shared.expansion
	e.run(a.program, s, r)

	result := step{to: finished}
	if e.matched {
		result.match = a.idOf([]origin{e.match})
	}
	if !e.keepsThreads() {
		result.threads = a.idOf(e.origins)
	}
	searching := s.searching && !e.matched && !a.anchored && r != noRune
	if searching || len(e.threads) > 0 {
		result.to = a.rowOf(state{string(e.threads), a.relevant(contextAfter(r)), searching})
	}
	a.steps[from+row(class)] = result
	return result
}

// entryBytes estimates the memory of a state or a list of origins, besides its contents.
const entryBytes = 160

func (a *automaton) rowOf(s state) row {
	const stepBytes = 16 // with the spare capacity of steps
	at, ok := a.rows[s]
	if !ok {
		at = row(len(a.steps))
		a.rows[s], a.states = at, append(a.states, s)
		a.steps = append(a.steps, make([]step, len(a.alphabet.examples))...)
		a.grow(entryBytes + len(s.threads) + stepBytes*len(a.alphabet.examples))
	}
	return at
}

// idOf returns the same ID for equal lists, so that a search can recognize a repeated step. The IDs
// cannot run out, because each list counts towards maxAutomatonBytes.
func (a *automaton) idOf(list []origin) originsID {
	const originBytes = 32
	key := make([]byte, 0, 64)
	for _, o := range list {
		key = binary.AppendVarint(key, int64(o.thread))
		key = append(binary.AppendUvarint(key, uint64(len(o.sets))), o.sets...)
	}

	id, ok := a.originIDs[string(key)]
	if !ok {
		id = originsID(len(a.origins))
		a.originIDs[string(key)], a.origins = id, append(a.origins, slices.Clone(list))
		a.grow(entryBytes + 2*len(key) + originBytes*len(list))
	}
	return id
}

func (a *automaton) grow(bytes int) {
	a.bytes += bytes
	a.shared.budget.take(bytes)
}
