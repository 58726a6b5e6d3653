package migrate

import (
	"fmt"
	"slices"
)

// newMetadata objects to the rows of a source that were stored without a field of its key metadata.
// Only the topic has those values.
func newMetadata(p operatorPair, _ *Transition) string {
	for _, field := range p.is.Metadata {
		if !slices.Contains(p.was.Metadata, field) {
			return fmt.Sprintf("its stored rows lack the metadata %s; run weir rebuild, which reads the topic again", field)
		}
	}
	return ""
}
