package pipelinetest

import (
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// otherForms returns variants of t that differ in which sinks write net changes, that is, only the
// last record of each key between two checkpoints. A test also passes if it lists the output of
// such a variant; see File.first.
//
// In the first variant, the sinks that write net changes by default write every update instead. In
// the second, more sinks write net changes, as in an older version of the planner; see
// topology.WithNettedCopies. A variant is left out if the pipeline has no sink to which it could
// apply.
func (t *trial) otherForms() (forms []*trial) {
	graph := t.pipeline.graph
	nettable := len(topology.NettedSinks(topology.WithNettedCopies(graph)))
	if nettable > 0 {
		detailed := *t
		detailed.everyUpdate = true
		forms = append(forms, &detailed)
	}
	if nettable > len(topology.NettedSinks(graph)) {
		netted := *t
		netted.netsCopies = true
		forms = append(forms, &netted)
	}
	return forms
}

// withSingleTombstones returns the records of a topic with a plain tombstone in place of each
// provisional one, and without the tombstone that repeats it. Some topics announce a deletion at
// once with a provisional tombstone, and confirm it with a second one if the row has not returned;
// see package deletion. A test lists such a deletion once.
func withSingleTombstones(topic string, records []record.Record) (single []record.Record) {
	announced := map[string]bool{}
	for _, r := range records {
		repeats := r.Value == nil && announced[string(r.Key)]
		provisional := deletion.IsProvisional(&r, topic)
		announced[string(r.Key)] = provisional
		if provisional || !repeats {
			single = append(single, deletion.Plain(r, topic))
		}
	}
	return single
}
