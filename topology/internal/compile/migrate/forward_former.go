package migrate

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// FormerRows are the records that wait in one step for a topic which the pipeline no longer writes.
type FormerRows struct {
	Step, Topic string
	// Upserts is true if the stored script has declared a primary key for the topic.
	Upserts bool
	// Later, unless it is nil, visits the upserts that the topic has got since the state was stored, in their order.
	// Each replaces the rows of its key whose timestamps are at most upTo. No row has one below oldest.
	Later func(oldest int64, visit func(r *record.Record, upTo int64) error) error
	// Replaced counts the rows that Forward has left out because of those upserts.
	Replaced int

	of *Transition
}

// FormerRowsIn returns all such steps in list. Forward fails for each, unless it is discarded or p gets its
// topic as a former output.
func FormerRowsIn(p *physical.Plan, list []Transition) (found []*FormerRows) {
	for i := range list {
		f := list[i].forwarded
		writes := func(o physical.Output) bool { return o.Topic == f.topic }
		if f != nil && !slices.ContainsFunc(p.Outputs, writes) {
			f.former = &FormerRows{Step: f.step, Topic: f.topic, Upserts: f.upserts, of: &list[i]}
			found = append(found, f.former)
		}
	}
	return found
}

// Count returns the number of rows.
func (f *FormerRows) Count(walk Walk) (n int, err error) {
	err = walk(f.Step, func(e verb.Entry) error {
		found, err := keyed.QueuedIn(e, nil)
		n += len(found)
		return err
	})
	return n, err
}

// Discard gives the rows up.
func (f *FormerRows) Discard() { f.of.forwarded = nil }

// The records of a key are compared in this order.
const laterRecord, waitingRow byte = 0, 1

// withoutReplaced drains waiting, and returns the rows that no later record of their key replaces.
// If the last such record is one of the rows, another run from the same state has stopped there, and the rows after
// it stay. f may be nil.
func (f *FormerRows) withoutReplaced(waiting *spill.Sorter, dir string, sources []string) (*spill.Sorter, error) {
	if f == nil || f.Later == nil {
		return waiting, nil
	}
	byKey, err := f.sortByKey(waiting, dir, sources)
	if err != nil {
		return nil, err
	}

	kept := spill.NewSorter(dir)
	var laterKey, laterContent []byte
	var upTo int64
	return kept, byKey.Drain(func(item spill.Item) error {
		key, place, _ := sized.Cut(item.Key)
		at, n := binary.Varint(item.Value)
		content, collected, _ := sized.Cut(item.Value[n:])
		switch {
		case place[0] == laterRecord && laterContent != nil && bytes.Equal(key, laterKey):
			laterContent, upTo = content, max(upTo, at)
			return nil
		case place[0] == laterRecord:
			laterKey, laterContent, upTo = key, content, at
			return nil
		case laterContent == nil || !bytes.Equal(key, laterKey) || at > upTo:
			laterContent = nil
			return kept.Add(spill.Item{Key: place, Value: collected})
		case bytes.Equal(content, laterContent):
			laterContent = nil
		}
		f.Replaced++
		return nil
	})
}

// sortByKey sorts the later records and the waiting rows by their keys in the topic.
func (f *FormerRows) sortByKey(waiting *spill.Sorter, dir string, sources []string) (*spill.Sorter, error) {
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
