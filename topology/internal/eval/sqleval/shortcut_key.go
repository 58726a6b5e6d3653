package sqleval

import (
	"strconv"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/digits"
)

// intPartIndex returns the index of the part if e reads an integer from a key that is a list, or -1.
func intPartIndex(e *expr.Expr) int {
	if e.Op != expr.Part || e.Name != "KEY" || len(e.Args) != 1 || !e.Type.IsInteger() {
		return -1
	}

	n, _ := strconv.Atoi(e.Args[0].Text) // a name gives 0
	return n - 1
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
