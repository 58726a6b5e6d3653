package kafkastore

import (
	"cmp"
	"errors"
	"slices"

	"github.com/weirstream/weir/record"
)

// Each file of the store has one record, its entry, in partition 0 or 1 of the topic. This file
// applies the records of such a partition in order, and so learns which files exist.

// index is the result of reading an entry partition from its start up to next.
type index struct {
	partition int32
	next      int64
	// byKey and byName have the entries that count. A name can have several, because a retry sends
	// the entry again with a new key (rule 2).
	byKey  map[id]*entry
	byName map[string][]*entry
	// void has the keys of the entries in partition 0 that do not count. Such an entry has not
	// landed at the offset that it states, because another record came first.
	void map[id]bool
	// unusable has the reason for each entry that cannot be read or was written to another topic.
	unusable map[id]error
	// bytes is the size of all files.
	bytes int64
	// changed is the offset after the last entry that counted, or after the last value "removed".
	// In partition 0, a process that reads the partition after a compaction gets the same value,
	// because the last such record is never compacted away. Sync records do not raise it.
	changed int64
	// synced and swept are the broker's times of the last records with those keys, in milliseconds.
	synced, swept int64
}

func newIndex(partition int32) *index {
	return &index{
		partition: partition,
		byKey:     map[id]*entry{}, byName: map[string][]*entry{}, void: map[id]bool{}, unusable: map[id]error{},
	}
}

// find returns the entry of a name that was sent last, or nil.
func (x *index) find(name string) *entry {
	if len(x.byName[name]) == 0 {
		return nil
	}
	return slices.MaxFunc(x.byName[name], func(a, b *entry) int { return cmp.Compare(a.at, b.at) })
}

// apply takes the next record, and returns its entry if that counts. It ignores the records of other
// programs.
func (x *index) apply(r *record.Record, topic *topicInfo) *entry {
	switch string(r.Key) {
	case syncKey:
		x.synced = r.Timestamp
	case sweptKey:
		x.swept = r.Timestamp
	}
	if len(r.Key) != len(id{}) {
		return nil
	}

	key := id(r.Key)
	x.remove(key) // a record replaces the earlier one with its key, as it does in compaction
	e, err := decodeEntry(r.Value)
	switch {
	case string(r.Value) == removedValue:
		x.changed = r.Offset + 1
	case errors.Is(err, errNoEntry): // a tombstone, or a record of another program
	case err != nil:
		x.unusable[key] = damagedf("offset %d in partition %d of the checkpoint topic %s: %v",
			r.Offset, x.partition, topic.name, err)
	case topic.differsFrom(e.topic):
		x.unusable[key] = lost(topic.name, x.partition,
			"has entries of another topic: it was mirrored or recreated, and offsets do not survive a copy")
	case x.partition == sharedPartition && e.at != r.Offset:
		x.void[key] = true
	default:
		e.key = key
		x.byKey[key] = e
		x.byName[e.Name] = append(x.byName[e.Name], e)
		x.bytes += e.Size
		x.changed = r.Offset + 1
		return e
	}
	return nil
}

// remove forgets whatever the record with a key has added to the index.
func (x *index) remove(key id) {
	delete(x.void, key)
	delete(x.unusable, key)
	e := x.byKey[key]
	if e == nil {
		return
	}

	delete(x.byKey, key)
	x.byName[e.Name] = slices.DeleteFunc(x.byName[e.Name], func(other *entry) bool { return other == e })
	if len(x.byName[e.Name]) == 0 {
		delete(x.byName, e.Name)
	}
	x.bytes -= e.Size
}

// check fails while there is an unusable entry, which could be that of any name.
func (x *index) check() error {
	for _, err := range x.unusable {
		return err
	}
	return nil
}
