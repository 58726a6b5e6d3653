package btree

import (
	"bytes"

	"github.com/weirstream/weir/record"
)

// Each node of a tree is an entry in the state store, and one that is not cached costs a read from
// disk. This file loads the nodes that a batch of records will need together, before the records
// are processed.

// WarmRoots prefetches the root of the tree called name for the key of each record. A small tree
// consists of its root alone. WarmRoots changes which tree is selected, so call Select or SelectKey
// again afterwards.
func (t *Tree) WarmRoots(records []record.Record, group func(*record.Record) record.KeyGroup, name []byte) {
	var previous []byte
	for i := range records {
		// Consecutive records with the same key share a root, which is added only once.
		if r := &records[i]; r.Key != nil && (previous == nil || !bytes.Equal(r.Key, previous)) {
			previous = r.Key
			t.SelectKey(group(r), r.Key, name)
			t.roots.Add(t.group, t.keyOf(root))
		}
	}
	t.roots.Warm(t.table)
}

// descent is a node on the way to the leaf that a record needs.
type descent struct {
	// record is an index into the records of WarmLeaves, and node is the number of the node.
	record int
	node   uint64
}

// maxDescents limits the nodes that one call of WarmLeaves prefetches, since a tree may exceed the
// memory. For a record that needs its whole tree, WarmLeaves stops adding nodes at the lower total
// maxScanned, which leaves room for the records that need one leaf. Further nodes are read one by
// one when they are needed.
const maxDescents, maxScanned = 8 << 10, 2 << 10

// WarmLeaves prefetches the nodes below the roots, one level after the other. Call it after
// WarmRoots, and only for trees that are selected by SelectKey with a nil name. wanted returns the
// key of the entry that a record needs, or nil for the whole tree. Records without a key or a value
// are skipped. Errors are ignored, because the later access to the node reports them.
func (t *Tree) WarmLeaves(
	records []record.Record, group func(*record.Record) record.KeyGroup, wanted func(*record.Record) []byte,
) {
	t.descents = t.descents[:0]
	for i := range records {
		if records[i].Key != nil && records[i].Value != nil {
			t.descents = append(t.descents, descent{i, root})
		}
	}

	// Each round reads the nodes of one level, and appends their children to t.descents. Despite its
	// name, t.roots collects the table keys of those children, and Warm loads them for the next round.
	for done := 0; done < len(t.descents); t.roots.Warm(t.table) {
		for end := len(t.descents); done < end; done++ {
			d := t.descents[done]
			r := &records[d.record]
			t.SelectKey(group(r), r.Key, nil).addChildren(d, wanted(r))
		}
	}
}

// addChildren notes the child of a node that may hold key, or all children for nil.
func (t *Tree) addChildren(d descent, key []byte) {
	var p page
	// view needs the depth only to detect a missing node or a loop of links, so 0 will do. A prefetch
	// ignores errors, and maxDescents ends a loop.
	if t.view(&p, 0, d.node) != nil || !p.inner {
		return
	}
	at, limit := p.start, maxScanned
	if key != nil {
		at, limit = p.child(key), min(len(t.descents)+1, maxDescents)
	}
	for at < len(p.bytes) && len(t.descents) < limit {
		_, link, next := p.entry(at)
		t.descents = append(t.descents, descent{d.record, linkedID(link)})
		t.roots.Add(t.group, t.keyOf(linkedID(link)))
		at = next
	}
}
