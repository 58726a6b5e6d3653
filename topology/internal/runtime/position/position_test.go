package position

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

func readerOf(id byte, rewinds Rewinds) *Reader {
	r := NewReader(rewinds)
	r.AddSource("orders", record.TopicID{id})
	return r
}

func at(partition int32, offset, timestamp int64) *record.Record {
	return &record.Record{Partition: partition, Offset: offset, Timestamp: timestamp}
}

// key has the marks of one key.
type key struct {
	t     *testing.T
	marks []byte
}

func (k *key) want(r *Reader, rec *record.Record, wantOvertaken bool) {
	k.t.Helper()
	marks, overtaken := r.Of(rec).Advance(nil, k.marks)
	if overtaken != wantOvertaken {
		k.t.Fatalf("offset %d of partition %d is overtaken: %t", rec.Offset, rec.Partition, overtaken)
	}
	if !overtaken {
		k.marks = marks
	}
}

func TestOnlyOffsetsOfOnePartitionDecide(t *testing.T) {
	r, k := readerOf(1, Rewinds{}), key{t: t}
	k.want(r, at(0, 5, 100), false)
	k.want(r, at(1, 3, 50), false)
	k.want(r, &record.Record{Source: -1, Partition: -1, Offset: -1}, false)
	k.want(r, at(0, 4, 900), true)
	k.want(r, at(0, 5, 100), false)
	k.want(r, at(1, 2, 10), true)
}

func TestOffsetsThatGoBackFreezeNoKey(t *testing.T) {
	rewind := time.UnixMilli(1000)
	for name, after := range map[string]*Reader{
		"a recreated topic": readerOf(2, Rewinds{Last: rewind}),
		"a truncated topic": readerOf(1, Rewinds{Last: rewind}),
		"a seek":            readerOf(1, Rewinds{Moves: 1, Last: rewind}),
	} {
		t.Run(name, func(t *testing.T) {
			k := key{t: t}
			k.want(readerOf(1, Rewinds{}), at(0, 70, 100), false)
			k.want(after, at(0, 1, 200), false)
			k.want(after, at(0, 71, 101), false) // it has waited in the job since before the rewind

			later := *after // a further attempt knows nothing of the rewind
			later.rewound = 0
			k.want(&later, at(0, 3, 2000), false)
			k.want(&later, at(0, 2, 2001), true)
		})
	}

	k := key{t: t}
	k.want(readerOf(1, Rewinds{}), at(0, 70, 100), false)
	k.want(readerOf(1, Rewinds{Moves: 1, Last: rewind}), at(0, 1, 10), false) // read a second time
}

func TestAKeyRemembersALimitedNumberOfPartitions(t *testing.T) {
	r, k := readerOf(1, Rewinds{}), key{t: t}
	for partition := range int32(maxMarks + 1) {
		k.want(r, at(partition, 5, 0), false)
	}
	k.want(r, at(1, 4, 0), true)
	k.want(r, at(0, 4, 0), false)
}

// Checkpoints have these bytes.
func TestTheStoredFormOfAMark(t *testing.T) {
	var indexer Indexer
	var b record.Batch
	rec := at(3, 300, 1000)
	if _, err := indexer.Apply(&b, rec); err != nil {
		t.Fatal(err)
	}

	got := hex.EncodeToString(readerOf(1, Rewinds{Moves: 2, Last: time.UnixMilli(1000)}).Of(rec).Append(nil))
	if want := "eb3bde82" + "07" + "ac02" + "01" + "d00f"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
