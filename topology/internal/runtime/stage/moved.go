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

// version tells which record of a source has made a row, so that an older record cannot replace it.
// Usually it has that record's partition, offset and due time.
//
// A change that is ordered by its timestamp needs no offset, because those of one partition come in
// order. The field offset then holds a negative number that identifies the topic, its tag, and due
// is the greatest timestamp of the key in the partition. If the source later orders its changes by
// due time, any change replaces a row with a negative offset. That is so in earlier releases too.
type version struct{ partition, offset, due int64 }

// noVersion is the version of an absent row, and of a row that is the result of an operator, and so
// has no source record. Earlier releases also store it after a source without event time.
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

// advanceByTimestamp reports whether the change r is newer than the stored version s, and then
// updates s. r is newer unless the key has a later timestamp in another partition. If the two
// timestamps are equal and changes are taken on arrival, the greater partition wins, and then the
// greater topic tag. The order of arrival thus does not decide.
func (h *rows) advanceByTimestamp(r *record.Record, s *version) bool {
	v := version{partition: int64(r.Partition), offset: onlyTopic, due: r.Timestamp}
	if r.Source >= 0 && int(r.Source) < len(h.topicTags) {
		v.offset = h.topicTags[r.Source]
	}
	switch place := cmp.Or(cmp.Compare(v.partition, s.partition), cmp.Compare(v.offset, s.offset)); {
	// The key has no stored version, so any change is newer.
	case s.partition < 0:
	// The row has a real offset, because the source had event time when it was stored. r is from
	// the same partition, so it is newer.
	case s.offset >= 0 && s.partition == v.partition:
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
	text := fmt.Sprintf("the key %q is also in partition %d", r.Key, stored.partition)
	if v.offset != stored.offset {
		text += " of another topic"
	}
	if v.due < stored.due {
		text += ", with a later timestamp, so this record is ignored"
	}
	return notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: text}
}
