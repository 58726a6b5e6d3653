package inflight

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A savepoint may hold rows that wait for an upsert topic which the new pipeline no longer writes.
// The old job may have run on after that savepoint, and written newer rows. Writing the waiting row
// (7, open) now would overwrite its (7, paid). The "later records" are those that the topic has
// got since the savepoint. This file sorts them by key together with the waiting rows, and drops
// the waiting rows that are outdated.

// laterRecord and waitingRow are the two kinds of sorted items. Items are sorted by the record's
// key and then by kind, so the later records of a key come before its waiting rows.
const laterRecord, waitingRow byte = 0, 1

// withoutReplaced drains waiting, and returns the rows that no later record of their key replaces.
// f.Later reads the later records. If f or f.Later is nil, there is nothing to compare with, and
// waiting is returned untouched.
//
// With each later record, f.Later passes a timestamp upTo. The record normally replaces all waiting
// rows of its key whose timestamps are at most upTo. But suppose that the rows A, B and C of one
// key wait, and the topic ends with B. Another run from the same state has then written A and B and
// stopped before C. So C must still be written, even if its timestamp is at most upTo.
func withoutReplaced(f *action.FormerRows, waiting *spill.Sorter, dir string, sources []string) (*spill.Sorter, error) {
	if f == nil || f.Later == nil {
		return waiting, nil
	}
	byKey, err := sortByKey(f, waiting, dir, sources)
	if err != nil {
		return nil, err
	}

	kept := spill.NewSorter(dir)
	// These describe the topic's last record for the current key. laterContent becomes nil once
	// that record replaces no further row.
	var laterKey, laterContent []byte
	var upTo int64
	return kept, byKey.Drain(func(item spill.Item) error {
		// sortByKey describes the layout. place is the kind followed by the counter. As the sort key
		// in kept, it puts the rows back into the order that they had in waiting.
		key, place, _ := sized.Cut(item.Key)
		// at is the upTo of a later record, or the timestamp of a waiting row.
		at, n := binary.Varint(item.Value)
		content, collected, _ := sized.Cut(item.Value[n:])
		switch {
		// A further later record of the same key.
		case place[0] == laterRecord && laterContent != nil && bytes.Equal(key, laterKey):
			laterContent, upTo = content, max(upTo, at)
			return nil
		// The first later record of a key.
		case place[0] == laterRecord:
			laterKey, laterContent, upTo = key, content, at
			return nil
		// A waiting row that nothing replaces. The key's following rows stay too.
		case laterContent == nil || !bytes.Equal(key, laterKey) || at > upTo:
			laterContent = nil
			return kept.Add(spill.Item{Key: place, Value: collected})
		// The row B of the example, which is the last one to drop.
		case bytes.Equal(content, laterContent):
			laterContent = nil
		}
		f.Replaced++
		return nil
	})
}

// sortByKey sorts the later records and the waiting rows by their keys in the topic. The key of an
// item has the record's key, its kind and a counter. The value has a time, the content (a digest of
// the value, and the timestamp), and for a waiting row the whole record. sized.Append writes a part
// with its length in front, and sized.Cut splits it off again.
func sortByKey(f *action.FormerRows, waiting *spill.Sorter, dir string, sources []string) (*spill.Sorter, error) {
	byKey := spill.NewSorter(dir)
	var added uint64
	add := func(kind byte, r *record.Record, at int64, collected []byte) error {
		added++
		key := binary.BigEndian.AppendUint64(append(sized.Append(nil, r.Key), kind), added)
		content := binary.AppendVarint([]byte(digest.Of(r.Value)), r.Timestamp)
		value := sized.Append(binary.AppendVarint(nil, at), content)
		return byKey.Add(spill.Item{Key: key, Value: append(value, collected...)})
	}

	oldest := int64(math.MaxInt64)
	err := waiting.Drain(func(item spill.Item) error {
		r, err := readCollected(item.Value, sources)
		if err != nil {
			return err
		}
		// The value of a waiting row is the finished record for the topic. UnwrapEncoded asks for
		// the number of key groups, to compute the record's group. That is not used here, so pass 1.
		if err := stage.UnwrapEncoded(&r, 1); err != nil {
			return err
		}
		oldest = min(oldest, r.Timestamp)
		return add(waitingRow, &r, r.Timestamp, item.Value)
	})
	if err != nil {
		return nil, err
	}
	return byKey, f.Later(oldest, func(r *record.Record, upTo int64) error { return add(laterRecord, r, upTo, nil) })
}
