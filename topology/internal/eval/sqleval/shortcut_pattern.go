package sqleval

import (
	"bytes"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/internal/eval/regex"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// This file has the shortcuts of the fast path for LIKE and for regular expressions; see
// shortcuts.go. A shortcut handles the usual values, and leaves all others to s.general. Each one
// for a regular expression takes its patterns from a regex.Cache, which the general path cannot do,
// because several goroutines share its evaluators.

// like is the shortcut for LIKE with a literal pattern whose only wildcard is %, and without
// ESCAPE. It compares bytes, so it also leaves a pattern with the replacement character U+FFFD to
// the general path, where that character matches any byte that is not UTF-8.
func (s site) like() fast.Instruction {
	pattern := s.e.Args[1]
	if len(s.args) > 2 || !isName(pattern) || strings.ContainsAny(pattern.Name, "_\ufffd") {
		return s.general
	}

	x, pieces := s.args[0], bytes.Split([]byte(pattern.Name), []byte("%"))
	return func() bool {
		s.out.Value = row.OfBool(hasPieces(x.Value.Text(), pieces))
		return !x.Value.IsNull() || s.general()
	}
}

// hasPieces reports whether text is the pieces with any bytes between them. The pieces are the
// parts of a pattern between its % signs, so the first must start the text and the last must end
// it.
func hasPieces(text []byte, pieces [][]byte) bool {
	text, ok := bytes.CutPrefix(text, pieces[0])
	last := len(pieces) - 1
	if last == 0 {
		return ok && len(text) == 0
	}
	for i := 1; ok && i < last; i++ {
		_, text, ok = bytes.Cut(text, pieces[i])
	}
	return ok && bytes.HasSuffix(text, pieces[last])
}

// regexpExtract is the shortcut for REGEXP_EXTRACT and REGEXP_SUBSTR. The default group is 0.
func (s site) regexpExtract() fast.Instruction {
	operands := extractOperands(s.e, make([]Eval, len(s.args)))
	s.args = append(slices.Clip(s.args), &fast.Register{Value: zero})[:len(operands)]
	return s.specialize("regexExtract", operands)
}

// regexpReplace is the shortcut for REGEXP_REPLACE.
func (s site) regexpReplace() fast.Instruction {
	replacement, escaped := s.args[2], new(fast.Register)
	s.args = []*fast.Register{s.args[0], s.args[1], escaped}
	replace := s.specialize("regexReplace", make([]operand, len(s.args)))
	return func() bool {
		escaped.Value = withoutReferences(replacement.Value)
		return replace()
	}
}

// sharedSearch is the shortcut for the functions that have the same name in pipeline files. The
// general path converts a time or bytes before it passes them on.
func (s site) sharedSearch() fast.Instruction {
	if last := s.e.Args[len(s.args)-1].Type; last.Kind != types.String && !last.IsInteger() {
		return s.general
	}
	return s.specialize(s.e.Name, operandsOf(s.e, make([]Eval, len(s.args))))
}

// regexpMatches is the shortcut for REGEXP(text, pattern). The general path limits the size of the
// match, so it gets each text that could exceed that limit.
func (s site) regexpMatches() fast.Instruction {
	x, matches := s.args[0], searchAs(hasMatch)(s)
	return func() bool {
		if len(x.Value.Text()) > function.MaxResult {
			return s.general()
		}
		return matches()
	}
}

func (s site) similar() fast.Instruction { return s.search(similarCompiler(s.e), hasMatch) }

// searchAs returns the shortcut for a function whose second argument is a regular expression.
func searchAs(f search) shortcut {
	return func(s site) fast.Instruction { return s.search(regexpCompiler(s.e), f) }
}

func (s site) search(compile patternCompiler, f search) fast.Instruction {
	patterns, v := regex.NewCache(compile), make([]row.Value, len(s.args))
	return func() bool {
		for i, x := range s.args {
			if x.Value.IsNull() {
				return s.general()
			}
			v[i] = x.Value
		}
		pattern, err := patterns.Get(v[1].Text())
		return err == nil && s.out.Set(f(pattern, v)) || s.general()
	}
}
