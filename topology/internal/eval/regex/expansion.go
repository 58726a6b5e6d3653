package regex

import (
	"regexp/syntax"
	"slices"
)

// expansion advances the threads of a state by one character, in the order of package regexp.
type expansion struct {
	program *syntax.Prog
	next    rune
	// holds has the assertions that are true before next.
	holds syntax.EmptyOp
	// visited marks the instructions that a thread has reached. A later thread ends there, because
	// it could only repeat the earlier one.
	visited []bool
	// sets has the positions that the current thread has set on its way; see origin.
	sets []byte

	// threads has the threads after next, as in a state, and origins has their origins.
	threads []byte
	origins []origin
	// matched is true if a thread has reached a match, which ends all later threads.
	matched bool
	match   origin
}

func (e *expansion) run(program *syntax.Prog, s state, next rune) {
	e.program, e.next, e.holds = program, next, syntax.EmptyOpContext(s.before.example(), next)
	e.visited = append(e.visited[:0], make([]bool, len(program.Inst))...)
	e.threads, e.origins, e.matched = e.threads[:0], e.origins[:0], false

	for i := range len(s.threads) / 2 {
		e.follow(i, uint32(s.threads[2*i])<<8|uint32(s.threads[2*i+1]))
	}
	if s.searching {
		e.follow(newThread, uint32(program.Start))
	}
}

// follow runs a thread from an instruction on, until each of its branches has read the character.
func (e *expansion) follow(thread int, at uint32) {
	if e.matched || e.visited[at] {
		return
	}
	e.visited[at] = true

	switch inst := &e.program.Inst[at]; inst.Op {
	case syntax.InstFail:
	case syntax.InstMatch:
		e.matched, e.match = true, origin{thread, string(e.sets)}
	case syntax.InstAlt, syntax.InstAltMatch:
		e.follow(thread, inst.Out)
		e.follow(thread, inst.Arg)
	case syntax.InstNop:
		e.follow(thread, inst.Out)
	case syntax.InstEmptyWidth:
		if syntax.EmptyOp(inst.Arg)&^e.holds == 0 {
			e.follow(thread, inst.Out)
		}
	case syntax.InstCapture:
		e.followSetting(thread, inst.Out, byte(inst.Arg))
	default:
		if e.next != noRune && inst.MatchRune(e.next) {
			e.threads = append(e.threads, byte(inst.Out>>8), byte(inst.Out))
			e.origins = append(e.origins, origin{thread, string(e.sets)})
		}
	}
}

// followSetting is follow for a thread that sets a position. A repeated group may set it twice.
func (e *expansion) followSetting(thread int, at uint32, position byte) {
	before := len(e.sets)
	if !slices.Contains(e.sets, position) {
		e.sets = append(e.sets, position)
	}
	e.follow(thread, at)
	e.sets = e.sets[:before]
}

// keepsThreads reports whether each thread has kept its place in the list, and has set no position.
func (e *expansion) keepsThreads() bool {
	for i, o := range e.origins {
		if o != (origin{thread: i}) {
			return false
		}
	}
	return true
}
