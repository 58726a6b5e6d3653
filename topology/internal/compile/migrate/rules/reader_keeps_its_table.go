package rules

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// Suppose that an edit moves a count from the table shops to the table depots, and both tables
// continue. The count's key and layout still fit, but its numbers are those of the shops. Mirrors
// lists the tables from which a step's state is made. A backfill can usually compute the reader
// again.
//
// ../../doc.go defines "backfill".

// ReaderKeepsItsTable refuses the state of a reader that has moved to another stored table.
func (r OnInputs) ReaderKeepsItsTable(p diff.Pair, _ *decision.Transition) string {
	were, are := p.Was.Mirrors, p.Is.Mirrors
	for side := range min(len(were), len(are)) {
		if table := r.list.To(are[side]); table.Continues() && table.From != were[side] {
			return fmt.Sprintf("its state is made from %s, and it now reads %s", p.Name(were[side]), p.Name(table.To))
		}
	}
	return ""
}
