package join

import (
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// A lookup such as ON shop = code does not use the primary key of its table. Sending each record to
// the subtask of its lookup key would reorder the records of one Kafka key. Where that order
// matters (pairing.Plan.KeepsOrder), the lookup has eight fixed join keys, called lanes. A left
// record takes the lane that its own key selects, and so keeps its order. Each lane gets all
// changes of the table. To delete a right row, a lane must compute that row's lookup key. So the
// envelope of a deletion carries the old row, and its flag final tells it apart from an update.
//
// A subtask stores the table in the first lane that it owns, and ignores the changes in its other
// lanes. The table is stored as one tree for each lookup key. A record therefore reads only its
// matches, so the limit on the size of a broadcast table (join.max_per_key) does not apply.
//
// firstLane comes first in laneKeys, so it stores the table whatever the number of subtasks. After
// rescaling, the restore therefore copies the entries and the in-flight changes of firstLane to the
// other lanes that then store the table.

const firstLane = "41"

// laneKeys returns the join keys of the lanes, which are spread evenly over 128 key groups.
// Checkpoints store them.
func laneKeys() (keys [][]byte) {
	for _, key := range []string{firstLane, "225", "221", "32", "0", "143", "185", "50"} {
		keys = append(keys, []byte(key))
	}
	return keys
}

// StoringLanes returns the lanes that store the table. owners has the subtask of each key group.
func StoringLanes(owners []int32) (lanes []string) {
	var subtasks []int32
	for _, key := range laneKeys() {
		if owner := owners[record.GroupOf(key, len(owners))]; !slices.Contains(subtasks, owner) {
			lanes, subtasks = append(lanes, string(key)), append(subtasks, owner)
		}
	}
	return lanes
}

// storingLane returns the key and the key group of the lane in which this subtask stores the table,
// or nil if the subtask owns no lane.
func storingLane(ctx *verb.Context) *keyed.Call {
	for _, key := range laneKeys() {
		if group := record.GroupOf(key, ctx.Groups); ctx.Owns(group) {
			return &keyed.Call{Key: key, Group: group}
		}
	}
	return nil
}

// CopyEntry emits what a stored entry of the lookup becomes if only the given lanes store the
// table. An entry of the table in firstLane is copied to each of those lanes, and one in another
// lane is dropped. All other entries stay as they are. groups is the number of key groups.
func CopyEntry(e verb.Entry, lanes []string, groups int, emit func(verb.Entry) error) error {
	if name, found, _ := treeNode(e); !found || name != verb.Right {
		return emit(e)
	}
	from, node, _ := verb.SplitKey(e.Key)
	if string(from) != firstLane {
		return nil
	}

	for _, lane := range lanes {
		e.Key, e.Group = verb.AppendKey(nil, []byte(lane), node), record.GroupOf([]byte(lane), groups)
		if err := emit(e); err != nil {
			return err
		}
	}
	return nil
}

// CopyChanges returns the in-flight records of a checkpoint, in which each change of the table in
// firstLane is replaced by one copy for each of the given lanes.
//
// A lane may also have some of those changes in flight itself, and then applies them twice. That
// does no harm. The copies and the lane's own changes both run up to the barrier, so each row ends
// with its latest value. Left records cannot see the older values in between, because they wait for
// a watermark, which comes only after all in-flight records.
func CopyChanges(records []record.Record, lanes []string) (all []record.Record) {
	for _, r := range records {
		// Only the changes of the table in firstLane are copied. A row with a null lookup key is in
		// no lane, even if its own key happens to equal firstLane.
		if e, err := open(&r); err != nil || isLeft(&r) || e.nullKey || string(r.Key) != firstLane {
			all = append(all, r)
			continue
		}
		for _, lane := range lanes {
			r.Key, r.Group = []byte(lane), record.NoGroup
			all = append(all, r)
		}
	}
	return all
}

// selectRows makes h.store access the stored rows that have the same lookup key as row, which is of
// the given side. The Key of the result identifies those rows in h.indexes and h.recent. Without
// lanes, the join key already selects the rows, and the result is c.
func (h *broadcastLookup) selectRows(c *keyed.Call, side uint8, row half) (_ *keyed.Call, err error) {
	if !h.pairing.KeepsOrder {
		return c, nil
	}

	h.selected.Key, err = h.pairing.AppendKey(h.selected.Key[:0], side, row)
	// The first byte of the name is the treeName, which rowStore.tree sets.
	h.store.name = sized.Append(h.store.name[:1], h.selected.Key)
	return &h.selected, err
}
