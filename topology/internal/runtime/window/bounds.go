package window

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Some verbs store their windows and close them without the operator of this package. This file
// gives them the bounds of those windows, and the checks of cutoff.go for incomplete input.

// Bounds are the start and the end of a window, in epoch milliseconds.
type Bounds struct{ Start, End int64 }

// Grid finds the bounds of fixed windows.
type Grid struct{ numbers *grid }

// NewGrid returns the windows of s, which must not be sessions.
func NewGrid(s Spec) (Grid, error) {
	numbers, err := newGrid(s)
	return Grid{numbers}, err
}

// FirstOf returns the window that ends first among those that contain t.
func (g Grid) FirstOf(t int64) Bounds {
	s := g.numbers.windowsOf(t)
	return Bounds{s.opens, s.closes}
}

// Admit reports whether the rows of the window w may be written. They may not if the source began
// to read in the middle of that window, and so has skipped some of its records. A skipped or
// incomplete window gets a notice.
func (s *Spec) Admit(ctx *verb.Context, c *keyed.Call, w Bounds) bool {
	windows := store{ctx: ctx, gap: s.Gap}
	return windows.admit(c, w.Start, w.End)
}

// NoteCut counts a row in a notice if its first window, which begins at start, will not be written
// because the source has started within it.
func (s *Spec) NoteCut(ctx *verb.Context, start int64) {
	windows := store{ctx: ctx}
	// A record up to Gap before start would have belonged to the same session. Gap is 0 for other
	// windows.
	windows.noteCut(start - s.Gap)
}
