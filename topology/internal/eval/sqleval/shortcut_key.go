package sqleval

import (
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// partIndex returns the index of the part if e reads an integer or a string from a key that is a list, or -1.
func partIndex(e *expr.Expr) int {
	if e.Op != expr.Part || e.Name != "KEY" || len(e.Args) != 1 || !e.Type.IsInteger() && e.Type.Kind != types.String {
		return -1
	}

	n, _ := strconv.Atoi(e.Args[0].Text) // a name gives 0
	return n - 1
}

// readPart sets out to one part of a key, and reports whether all parts are plain values of its type.
func readPart(out *fast.Register, key []byte, index int) bool {
	if out.Type == row.Int {
		n, found := intPart(key, index)
		return found && out.Set(row.OfInt(n), nil)
	}

	end := -1
	for at := skipText(key, 0, "["); at >= 0; at = skipText(key, end, ",") {
		end = lazyjson.SkipUnescaped(key, at)
		if index == 0 && end >= 0 {
			out.Value = row.OfText(key[at+1 : end-1])
		}
		index--
	}
	return index < 0 && skipText(key, end, "]") == len(key)
}

// intPart returns one part of a key such as [7,2]. It reports false unless the key is a valid list of
// short numbers that have only digits.
func intPart(key []byte, index int) (part int64, found bool) {
	last := len(key) - 1
	if last < 2 || key[0] != '[' || key[last] != ']' {
		return 0, false
	}

	var n int64
	for at, start := 1, 1; at <= last; at++ {
		if digit := key[at] - '0'; digit <= 9 {
			n = 10*n + int64(digit)
			continue
		}

		size := at - start
		if size == 0 || size > digits.MaxKnown || size > 1 && key[start] == '0' || at < last && key[at] != ',' {
			return 0, false
		}
		if index == 0 {
			part, found = n, true
		}
		index--
		n, start = 0, at+1
	}
	return part, found
}

// keyObject writes an object with constant names into the memory of its register.
func (s site) keyObject() fast.Instruction {
	if len(s.args) == 0 || len(s.args)%2 != 0 {
		return s.general
	}

	var leads [][]byte
	for i := 0; i < len(s.args); i += 2 {
		name := s.args[i].Value
		if !s.e.Args[i].Constant() || name.Kind() != row.IsString {
			return s.general
		}
		lead, _ := name.AppendJSON([]byte{','}) // a string cannot fail
		leads = append(leads, append(lead, ':'))
	}
	leads[0][0] = '{'

	buf := s.out.Buffer()
	return func() bool {
		text := (*buf)[:0]
		for i, lead := range leads {
			var err error
			if text, err = s.args[2*i+1].Value.AppendJSON(append(text, lead...)); err != nil {
				return false
			}
		}
		*buf = append(text, '}')
		return s.out.Set(row.OfText(*buf), nil)
	}
}
