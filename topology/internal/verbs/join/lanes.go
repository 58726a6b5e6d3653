package join

import (
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// With pairing.Plan.KeepsOrder, a lookup has lanes in place of replicas. A left record takes the lane
// of its own key, and so keeps its order. Each lane has the whole table, as one tree for each lookup
// key. A record therefore reads only its matches, and the table needs no limit.
//
// A right row leaves through a final envelope, whose row tells the lookup key.

const firstLane = "41"

// laneKeys returns the join keys of the lanes, which are spread evenly over 128 key groups.
// Checkpoints store them.
func laneKeys() (keys [][]byte) {
	for _, key := range []string{firstLane, "225", "221", "32", "0", "143", "185", "50"} {
		keys = append(keys, []byte(key))
	}
	return keys
}

// selectRows makes h.store access the rows that a row of a side can concern. The Key of the result
// identifies those rows in h.indexes.
func (h *broadcastLookup) selectRows(c *keyed.Call, side uint8, row half) (_ *keyed.Call, err error) {
	if !h.pairing.KeepsOrder {
		return c, nil
	}

	h.lookupKey, err = h.pairing.AppendKey(h.lookupKey[:0], side, row)
	h.store.name = sized.Append(h.store.name[:1], h.lookupKey)
	h.selected.Key = append(append(h.selected.Key[:0], c.Key...), h.lookupKey...)
	return &h.selected, err
}
