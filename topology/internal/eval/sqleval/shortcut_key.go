package sqleval

import (
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/digits"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// A key of several columns is JSON, such as [7,"a"] or {"id":7}. This file has the instructions of
// the fast path that read one part of such a list, and that write such an object. They handle only
// the usual spellings, and leave the rest to the general evaluator.

// partPath returns the position of the part of a key that e reads. Lists may be nested, so the path
// has one index, counted from 0, for each level. It returns nil if the fast path cannot read that
// part: e does not call the internal function KEY, selects a member by its name, or is not an
// integer, a timestamp or a string.
func partPath(e *expr.Expr) (path []int) {
	if e.Name != "KEY" || !e.Type.IsInteger() && !e.Type.IsTimestamp() && e.Type.Kind != types.String {
		return nil
	}

	for _, selector := range e.Args {
		n, _ := strconv.Atoi(selector.Text) // a name gives 0
		if n < 1 {
			return nil
		}
		path = append(path, n-1)
	}
	return path
}

// readPart sets out to the part of a key at path. It reports false unless the part exists, and is
// null or already a value of out.Type, such as a string without escape sequences.
func readPart(out *fast.Register, key []byte, path ...int) (ok bool) {
	if out.Type == row.Int && len(path) == 1 {
		if n, found := intPart(key, path[0]); found {
			return out.Set(row.OfInt(n), nil)
		}
	}

	for _, index := range path {
		key = listPart(key, index)
	}
	out.Value, ok = row.View(key, out.Type)
	return ok && key != nil
}

// listPart returns the JSON of one element. It returns nil unless list is valid, and has no space
// between its elements.
func listPart(list []byte, index int) (part []byte) {
	end := -1
	for at := skipText(list, 0, "["); at >= 0; at = skipText(list, end, ",") {
		var err error
		end = lazyjson.SkipUnescaped(list, at)
		if end < 0 {
			end, err = lazyjson.Skip(list, at)
		}
		if err != nil {
			return nil
		}
		if index == 0 {
			part = list[at:end]
		}
		index--
	}
	if skipText(list, end, "]") != len(list) {
		return nil
	}
	return part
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
		// A byte that is no digit ends a number. Refuse a number that is empty, too long or has a
		// leading zero, and any separator but a comma.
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

// keyObject returns the fast instruction for KEY_OBJECT(name, value, ...) if the names are
// constant, and otherwise the general one. The instruction writes the object into the memory of its
// register. leads has the text before each value, such as ,"id":.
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
