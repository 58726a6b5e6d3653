package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// A source can copy facts about a record, such as its offset, into fields of the row. It does so
// before its table stores the row. If an edit adds such a field, the stored rows lack it, and a
// backfill cannot help, because it reads those same rows.
//
// ../../doc.go defines "backfill".

// StoredRowsHaveTheirMetadata refuses the rows of a source that were stored without a field that
// its option metadata now lists. Only the topic has those values.
func (OnStep) StoredRowsHaveTheirMetadata(p diff.Pair, _ *decision.Transition) string {
	for _, field := range p.Is.Metadata {
		if !slices.Contains(p.Was.Metadata, field) {
			return fmt.Sprintf("its stored rows lack the metadata %s; run weir rebuild, which reads the topic again", field)
		}
	}
	return ""
}
