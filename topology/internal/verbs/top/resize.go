package top

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may change n, the length of the lists. A smaller n is harmless. With a larger one, the
// stored lists lack the rows that they have discarded, so this file warns of that.

// CompareArgument is called by package verbstate when an edit changes the argument at path from its
// old text (was) to a new one (is). ok reports whether the job can keep its state, and c has the
// notes, the warnings and the migration for that. Only n may change. Over a table that is refused,
// because a key without further changes would keep its result of the old length. It is also refused
// with top.output: changes or rows, whose readers would keep the old positions.
func (s *State) CompareArgument(path, was, is string, terms scriptnames.Terms) (c verb.Comparison, ok bool) {
	before, badBefore := strconv.Atoi(was)
	now, badNow := strconv.Atoi(is)
	if path != name+".n" || s.Table || s.Changes || s.Rows || badBefore != nil || badNow != nil {
		return c, false
	}
	c.Notes = []string{fmt.Sprintf("%s was %d and is now %d, from the next result of each key on",
		terms.Option(path), before, now)}
	if now <= before {
		return c, true
	}
	lists := "the existing lists"
	if s.Window != nil {
		lists = "the lists of the open windows"
	}
	c.Warnings = []string{fmt.Sprintf(
		"%s are incomplete after place %d, because earlier rows below that place were discarded", lists, before)}
	c.Migrate = func(_, _ time.Time) verb.Migration { return verb.Migration{Value: liftCutoffs} }
	return c, true
}

// liftCutoffs lets the lists in an entry admit rows of any rank, until they are full again. A list
// normally refuses a row that is worse than one which it has discarded; see cellSize.
func liftCutoffs(e verb.Entry) (value []byte, keep bool, err error) {
	lift := func(dst, cell []byte) ([]byte, error) {
		if len(cell) != cellSize {
			return nil, errCorrupt
		}
		return slices.Concat(dst, cell[:cutoffAt], bytes.Repeat([]byte{0xff}, cutoffSize)), nil
	}
	// Without a window, the entry is the cell itself. With one, the cells are inside the window's
	// entries.
	if e.Table == listsTable {
		value, err = lift(nil, e.Value)
	} else {
		value, err = window.RewriteCells(e, lift)
	}
	return value, err == nil, err
}
