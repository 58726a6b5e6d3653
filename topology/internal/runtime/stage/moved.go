package stage

import (
	"cmp"
	"fmt"
	"hash/crc32"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Keys move to other partitions when a topic grows, and a key's old partition may be read last. Due
// times cannot order such changes if the source has no event time, or while it is preloaded, when
// all rows have the same due time. The functions of this file order them by their timestamps.
//
// A tombstone has no event time either. Its due time only tells how far its own partition had got,
// which in a new partition can be long before the row that it deletes. So the Kafka timestamps
// decide between a tombstone and a change from another partition, even in a source with event time.

// version tells which record of a source has made a row, so that an older record cannot replace it.
// Usually it has that record's partition, offset and due time. For a topic of a pattern, the upper
// half of the field partition then identifies the topic; see taggedPartition.
//
// A change that is ordered by its timestamp needs no offset, because those of one partition come in
// order. The field offset then holds a negative number that identifies the topic, its tag, and due
// is the greatest timestamp of the key in the partition. If the source later orders its changes by
// due time, any change replaces a row with a negative offset. A binary that knows no tags does the
// same.
type version struct{ partition, offset, due int64 }

// noVersion is the version of an absent row, and of a row that is the result of an operator, and so
// has no source record. Older state also has it after a source without event time.
var noVersion = version{partition: -1, offset: -1}

// onlyTopic is the topic tag of a source without a pattern.
const onlyTopic = -1

// topicTags returns the topic tag for each value of record.Record.Source. That index itself changes
// when a pattern matches another topic, so it cannot be stored.
func topicTags(ctx *verb.Context) []int64 {
	tags := make([]int64, len(ctx.Sources))
	for i, name := range ctx.Sources {
		_, topic := subscription.Split(name)
		tags[i] = onlyTopic - int64(crc32.ChecksumIEEE([]byte(topic))) // the checksum of "" is 0
	}
	return tags
}

func (h *rows) topicTag(r *record.Record) int64 {
	if r.Source >= 0 && int(r.Source) < len(h.topicTags) {
		return h.topicTags[r.Source]
	}
	return onlyTopic
}

// taggedPartition returns the number of the partition of r, with 31 bits of its topic's checksum
// above it. Those are 0 for a source without a pattern.
func (h *rows) taggedPartition(r *record.Record) int64 {
	return (onlyTopic-h.topicTag(r))>>1<<32 | int64(r.Partition)
}

// number returns the number of the partition without its topic.
func (v version) number() int64 { return int64(int32(v.partition)) }

// isFromSamePartition reports whether r is from the partition and the topic of a version. A version
// that was stored without its topic matches any topic.
func (h *rows) isFromSamePartition(r *record.Record, v version) bool {
	if v.offset < 0 {
		return v.partition == int64(r.Partition) && (v.offset == h.topicTag(r) || v.offset == onlyTopic)
	}
	return v.partition == int64(r.Partition) || v.partition == h.taggedPartition(r)
}

// race has the Kafka timestamps of a stored change and of an arriving one, or 0 for an unknown one.
// deleted is true if the stored change is a tombstone.
type race struct {
	stored, arriving int64
	deleted          bool
}

// decides reports whether the timestamps order the two changes, if those are from different
// partitions. r is the arriving one.
func (t race) decides(r *record.Record) bool {
	return (t.deleted || r.Value == nil) && t.stored != 0 && t.arriving != 0 && t.stored != t.arriving
}

// writtenAt returns the Kafka timestamp of a change of a source with event time, and otherwise 0.
// With datedDeletes, a Debezium delete has the earlier time of the database in its place. A row then
// counts at its event time at the latest, or the lag of the connector would make it seem newer.
func (h *rows) writtenAt(r *record.Record) int64 {
	switch {
	case !h.byOffset || !r.Written.Known():
		return 0
	case h.datedDeletes && r.Value != nil:
		return min(r.KafkaTime(), r.Timestamp)
	}
	return r.KafkaTime()
}

// advanceByTimestamp reports whether the change r is newer than the stored version s, and then
// updates s. r is newer unless the key has a later timestamp in another partition. If the two
// timestamps are equal and changes are taken on arrival, the greater partition wins, and then the
// greater topic tag. The order of arrival thus does not decide.
func (h *rows) advanceByTimestamp(r *record.Record, s *version) bool {
	v := version{partition: int64(r.Partition), offset: h.topicTag(r), due: r.Timestamp}
	switch place := cmp.Or(cmp.Compare(v.partition, s.partition), cmp.Compare(v.offset, s.offset)); {
	// The key has no stored version, so any change is newer.
	case s.partition < 0:
	// The row has a real offset, because the source had event time when it was stored. r is from
	// the same partition, so it is newer.
	case s.offset >= 0 && h.isFromSamePartition(r, *s):
	// r is from the same partition and topic, so it is newer. The version keeps the greatest
	// timestamp, so that the comparison with other partitions does not depend on how their records
	// interleave.
	case place == 0:
		v.due = max(v.due, s.due)
	default:
		if !h.timed && h.notices.Count(notice.KeyMoved) {
			h.notices.Keep(notice.KeyMoved, movedExample(r, v, *s))
		}
		if v.due < s.due || v.due == s.due && h.arrival && place < 0 {
			return false
		}
	}
	*s = v
	return true
}

// movedExample describes the change r, which has the version v.
func movedExample(r *record.Record, v, stored version) notice.Example {
	text := fmt.Sprintf("the key %q is also in partition %d", r.Key, stored.number())
	if v.offset != stored.offset {
		text += " of another topic"
	}
	if v.due < stored.due {
		text += ", with a later timestamp, so this record is ignored"
	}
	return notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: text}
}
