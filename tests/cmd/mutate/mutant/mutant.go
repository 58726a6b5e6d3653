// Package mutant switches mutations on. A mutation is a small deliberate bug, such as <= in place
// of <, with which the command mutate measures how much the tests catch. Only the sources that the
// command rewrites import this package.
package mutant

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
)

const (
	// ActiveVariable names the environment variable with the IDs of the mutations that are on,
	// separated by commas.
	ActiveVariable = "WEIR_MUTATION"
	// ReachedVariable names the environment variable with a directory. That directory gets an empty
	// file for each mutation that the process reaches, with the ID as its name.
	ReachedVariable = "WEIR_MUTATIONS_REACHED"
	// MaxID is the greatest ID. The least is 1.
	MaxID = 10_000
)

var (
	active    = parseIDs(os.Getenv(ActiveVariable))
	directory = os.Getenv(ReachedVariable)
	reached   [MaxID + 1]atomic.Bool
)

func parseIDs(list string) (on [MaxID + 1]bool) {
	for text := range strings.SplitSeq(list, ",") {
		if id, err := strconv.Atoi(text); err == nil {
			on[id] = true
		}
	}
	return on
}

// On reports whether a mutation is on, and records that it was reached. Callers ask only when the
// mutation would change a value. A test for which it makes no difference thus does not count as
// reaching it, and need not run with it.
func On(id int) bool {
	// Only the first call writes the file. The Load spares all later calls a write to shared
	// memory.
	if directory != "" && !reached[id].Load() && !reached[id].Swap(true) {
		if err := os.WriteFile(filepath.Join(directory, strconv.Itoa(id)), nil, 0o600); err != nil {
			panic(err)
		}
	}
	return active[id]
}

// Less is a < b, or a <= b if the mutation is on.
func Less[T cmp.Ordered](id int, a, b T) bool { return a < b || a == b && On(id) }

// AtMost is a <= b, or a < b if the mutation is on.
func AtMost[T cmp.Ordered](id int, a, b T) bool { return a < b || a == b && !On(id) }

// Greater is a > b, or a >= b if the mutation is on.
func Greater[T cmp.Ordered](id int, a, b T) bool { return Less(id, b, a) }

// AtLeast is a >= b, or a > b if the mutation is on.
func AtLeast[T cmp.Ordered](id int, a, b T) bool { return AtMost(id, b, a) }

type number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~uintptr |
		~float32 | ~float64
}

// Plus is a + b, or a if the mutation is on.
func Plus[T number](id int, a, b T) T {
	if b != 0 && On(id) {
		return a
	}
	return a + b
}

// Minus is a - b, or a if the mutation is on.
func Minus[T number](id int, a, b T) T { return Plus(id, a, -b) }
