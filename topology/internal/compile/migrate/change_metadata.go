package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// refuseNewMetadata gives up the rows of a source that were stored without a field of its key metadata.
// Only the topic has those values.
func refuseNewMetadata(before, now *blueprint.Blueprint, list []Transition) {
	for _, t := range continuing(list) {
		for _, field := range now.Operator(t.To).Metadata {
			if !slices.Contains(before.Operator(t.From).Metadata, field) {
				t.giveUp("its stored rows lack the metadata %s; run a new job, which reads the topic again", field)
				break
			}
		}
	}
}
