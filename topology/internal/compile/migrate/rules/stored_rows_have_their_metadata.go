package rules

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// StoredRowsHaveTheirMetadata refuses the rows of a source that were stored without a field of its
// key metadata. Only the topic has those values.
func (OnStep) StoredRowsHaveTheirMetadata(p diff.Pair, _ *decision.Transition) string {
	for _, field := range p.Is.Metadata {
		if !slices.Contains(p.Was.Metadata, field) {
			return fmt.Sprintf("its stored rows lack the metadata %s; run weir rebuild, which reads the topic again", field)
		}
	}
	return ""
}
