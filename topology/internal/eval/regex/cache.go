package regex

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode/utf16"
)

const (
	// maxCacheBytes limits the memory of a Cache.
	maxCacheBytes = 16 << 20
	// maxAutomatonBytes limits the steps and the states of one automaton.
	maxAutomatonBytes = 1 << 20

	// A pattern with more instructions or more groups gets no automaton, and no place in a Cache. An
	// instruction's index must fit into two bytes, and the index of a position into one.
	maxInstructions, maxGroups = 8 << 10, 127

	// missesPerPattern is how often a full Cache compiles other patterns, for each one that it holds,
	// before it starts again empty. So it follows patterns that change over time. If it evicted a
	// pattern for each miss, it would build automata all the time once there are too many patterns.
	missesPerPattern = 32
)

// Cache compiles the patterns of one call in an expression, and keeps them for later records. It
// belongs to one goroutine.
//
// Besides its limited memory, it holds the latest pattern, however large package regexp has made
// that. So a constant pattern is always compiled only once.
type Cache struct {
	compile func(source string) (*regexp.Regexp, error)
	kept    map[string]*Pattern
	// misses counts the patterns that have found the Cache full.
	misses int

	latest       *Pattern
	latestSource []byte

	shared shared
}

// shared is the memory that the automata of a Cache have in common.
type shared struct {
	budget    *budget
	expansion expansion
	trail     []mark
	// positions and matches hold the result of the last search.
	positions []int
	matches   [][]int
}

// dropLargeResults leaves the memory of an unusually large result to the caller alone.
func (s *shared) dropLargeResults() {
	const maxPositions = 8 << 10
	if cap(s.positions) > maxPositions {
		s.positions, s.matches = nil, nil
	}
}

// NewCache returns an empty Cache. compile must limit the length of a source, and end in a call of
// regexp.Compile.
func NewCache(compile func(source string) (*regexp.Regexp, error)) *Cache {
	c := &Cache{compile: compile, kept: map[string]*Pattern{}}
	c.shared.budget = newBudget(c)
	return c
}

// Get returns the pattern for source, or the error of compiling it.
func (c *Cache) Get(source []byte) (*Pattern, error) {
	if c.latest != nil && string(source) == string(c.latestSource) {
		return c.latest, nil
	}

	p := c.kept[string(source)]
	if p == nil {
		re, err := c.compile(string(source))
		if err != nil {
			return nil, err
		}
		p = c.add(source, re)
	}
	c.latest, c.latestSource = p, append(c.latestSource[:0], source...)
	return p, nil
}

// add returns the pattern for re, and keeps it if there is room.
func (c *Cache) add(source []byte, re *regexp.Regexp) *Pattern {
	if !c.shared.budget.admitsPattern() {
		c.misses++
		if c.misses <= missesPerPattern*len(c.kept) {
			return &Pattern{Regexp: re}
		}
		c.kept, c.misses = map[string]*Pattern{}, 0
		c.shared.budget.release()
	}

	tree := treeOf(re)
	p := &Pattern{Regexp: re, literal: literalOf(tree)}
	if instructionsOf(tree) > maxInstructions || re.NumSubexp() > maxGroups {
		return p
	}
	program, _ := syntax.Compile(tree.Simplify()) // regexp.Compile has compiled it
	sets := setsOf(program)
	size := 4*len(source) + bytesOf(program, sets)
	if size > maxCacheBytes/4 || slices.ContainsFunc(program.Inst, isSurrogate) {
		return p
	}

	p.automaton, p.class = newAutomaton(program, newAlphabet(sets), re.NumSubexp(), &c.shared), newLoneClass(tree)
	c.kept[string(source)] = p
	c.shared.budget.take(size)
	return p
}

// instructionsOf returns a bound of the instructions that tree is compiled to.
func instructionsOf(tree *syntax.Regexp) int {
	inner := 0
	for _, sub := range tree.Sub {
		inner += instructionsOf(sub)
	}
	switch tree.Op {
	case syntax.OpLiteral:
		return len(tree.Rune)
	case syntax.OpRepeat:
		return (inner+1)*max(tree.Min, tree.Max, 1) + 1
	}
	return inner + len(tree.Sub) + 1
}

// bytesOf estimates the memory of a pattern before its first search. That includes the program,
// which package regexp holds a second time, and the alphabet.
func bytesOf(program *syntax.Prog, sets [][]rune) int {
	runes := 0
	for _, set := range sets {
		runes += len(set)
	}
	size := 2<<10 + 256*len(program.Inst) + 32*runes
	// For a short anchored program, package regexp may list at each instruction all characters that
	// can follow.
	if program.StartCond()&syntax.EmptyBeginText != 0 && len(program.Inst) < 1000 {
		size += 8 * len(program.Inst) * runes
	}
	return size
}

// isSurrogate reports whether inst is a literal such as \x{d800}, which no text can contain. Package
// regexp matches it with U+FFFD in some patterns, and an automaton never would.
func isSurrogate(inst syntax.Inst) bool {
	return len(inst.Rune) == 1 && utf16.IsSurrogate(inst.Rune[0])
}
