package queue

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
)

// Item is an element of a queue. Besides its time and its record key it has an order, a byte string
// that the caller chooses to break ties. The items of a record key leave the queue by time and then
// by order. An item replaces one with the same time, key and order.
type Item struct {
	Time  int64
	Group record.KeyGroup
	// sort is the stored key: the time, the record key with its length in front, and the order.
	sort  []byte
	Value []byte
}

const timeSize = 8

// Parts returns the record key and the order that the item was pushed with.
func (it *Item) Parts() (key, order []byte) {
	key, order, _ = sized.Cut(it.sort[timeSize:]) // itemOf has checked it
	return key, order
}

// SetOrder replaces the order of an item that is in no queue.
func (it *Item) SetOrder(order []byte) {
	_, former := it.Parts()
	it.sort = slices.Concat(it.sort[:len(it.sort)-len(former)], order)
}

func (it *Item) size() int64 { return int64(len(it.sort) + len(it.Value)) }

// itemOf returns the item in an entry of a tree, after it has checked the sort key. The item shares
// the memory of e.
func itemOf(group record.KeyGroup, e btree.Entry) (Item, error) {
	if len(e.Key) < timeSize {
		return Item{}, btree.ErrCorrupt
	}
	if _, _, ok := sized.Cut(e.Key[timeSize:]); !ok {
		return Item{}, btree.ErrCorrupt
	}
	return Item{Time: record.ReadTime(e.Key), Group: group, sort: e.Key, Value: e.Value}, nil
}

// before orders items. Items of the same time leave key group by key group, so that only one leaf
// at a time must be loaded, however many items have that time.
func (it *Item) before(other Item) bool {
	if it.Time != other.Time {
		return it.Time < other.Time
	}
	if it.Group != other.Group {
		return it.Group < other.Group
	}
	return bytes.Compare(it.sort, other.sort) < 0
}

// The keys of a queue's table, in each key group.
const (
	// treePrefix begins the keys of the nodes of the tree.
	treePrefix = 't'
	// inboxPrefix, followed by a uvarint, is the key of a leaf in the inbox. A restore has written
	// such a leaf, and its items are not in the tree yet.
	inboxPrefix = 'i'
	// summaryKey is the key of the summary.
	summaryKey = 's'
)

// summary describes the stored part of one key group. It is stored as uvarints in up to six
// groups: inbox, bytes and sequence; Clock.Estimate and Clock.Renewed; Clock.Skew; the four numbers
// of Clock.Slowest; the four of Clock.Lags; and Clock.LookedUp. clock.go explains the Clock. A key group
// with neither items nor a clock has no summary.
type summary struct {
	// inbox is the number of leaves in the inbox, and bytes is the size of all stored items.
	inbox, bytes uint64
	// sequence is an upper bound of the numbers from Queue.Sequence that callers have put into the
	// orders of stored items. A restored queue continues above it.
	sequence uint64
	clock    Clock
}

// encode returns the stored form. It leaves out the trailing groups of fields that are zero.
func (s summary) encode() []byte {
	b := binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(nil, s.inbox), s.bytes), s.sequence)
	if s.clock == (Clock{}) {
		return b
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.clock.Estimate)), uint64(s.clock.Renewed))
	slowest, needsLags := s.clock.Slowest, s.clock.Lags != [2]Lag{} || s.clock.LookedUp != 0
	if s.clock.Skew != 0 || slowest != (Times{}) || needsLags {
		b = binary.AppendUvarint(b, uint64(s.clock.Skew))
	}
	if slowest == (Times{}) && !needsLags {
		return b
	}
	for _, n := range [...]int64{slowest.Event, slowest.Written, int64(slowest.At.Source), int64(slowest.At.Partition)} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	if !needsLags {
		return b
	}
	for _, lag := range s.clock.Lags {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(lag.Millis)), uint64(lag.Until))
	}
	if s.clock.LookedUp != 0 {
		b = binary.AppendUvarint(b, uint64(s.clock.LookedUp))
	}
	return b
}

// decodeSummary reads what summary.encode has written.
func decodeSummary(stored []byte) (s summary, err error) {
	var estimate, renewed, skew, event, written, source, partition, lookedUp uint64
	var lags [4]uint64
	for _, field := range []*uint64{
		&s.inbox, &s.bytes, &s.sequence, &estimate, &renewed, &skew, &event, &written, &source, &partition,
		&lags[0], &lags[1], &lags[2], &lags[3], &lookedUp,
	} {
		// A stored summary may end before any of these groups of fields, which then stay zero.
		beginsGroup := field == &estimate || field == &skew || field == &event || field == &lags[0] || field == &lookedUp
		if beginsGroup && len(stored) == 0 {
			break
		}

		var n int
		*field, n = binary.Uvarint(stored)
		if n <= 0 {
			return s, btree.ErrCorrupt
		}
		stored = stored[n:]
	}

	s.clock = Clock{Estimate: int64(estimate), Renewed: int64(renewed), Skew: int64(skew), LookedUp: int64(lookedUp)}
	s.clock.Slowest = Times{Event: int64(event), Written: int64(written)}
	s.clock.Slowest.At.Source, s.clock.Slowest.At.Partition = int32(source), int32(partition)
	s.clock.Lags = [2]Lag{{int64(lags[0]), int64(lags[1])}, {int64(lags[2]), int64(lags[3])}}
	return s, nil
}

func inboxKey(n uint64) []byte { return binary.AppendUvarint([]byte{inboxPrefix}, n) }
