package sqleval

import (
	"bytes"
	"strings"

	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// This file has the shortcuts of the fast path for LIKE and for regular expressions with a constant
// pattern; see shortcuts.go. A shortcut handles the usual values, and leaves all others to
// s.general. The shortcuts for regular expressions use function.Call.Specialize, which returns a
// faster implementation for some constant arguments, called the cheaper form.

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

func (s site) regexpExtract() fast.Instruction {
	return s.specialize("regexExtract", extractOperands(s.e, make([]Eval, len(s.args))))
}

// regexpReplace is the shortcut for REGEXP_REPLACE. The general path doubles each $ in the
// replacement to keep it literal. That is not needed here, because a replacement with a $ has no
// cheaper form, and so takes the general path.
func (s site) regexpReplace() fast.Instruction {
	return s.specialize("regexReplace", operandsOf(s.e, make([]Eval, len(s.args))))
}

// regexpMatches is the shortcut for REGEXP(text, pattern), which is true if regexExtract finds a
// match.
func (s site) regexpMatches() fast.Instruction {
	extract := specialOf("regexExtract", extractOperands(s.e, make([]Eval, len(s.args))))
	if extract == nil {
		return s.general
	}
	return func() bool {
		match, ok := extract(s.args[0].Value)
		s.out.Value = row.OfBool(!match.IsNull())
		return ok || s.general()
	}
}
