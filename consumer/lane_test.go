package consumer

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/base/reuse"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// encode makes a record batch of n small records that begins at an offset.
func encode(t testing.TB, offset int64, n int) []byte {
	t.Helper()
	var b wire.Builder
	b.Reset(nil)
	for range n {
		b.Add(&record.Record{Key: make([]byte, 8), Value: make([]byte, 100)})
	}
	data, err := b.Seal(wire.Anonymous(), &wire.Compressor{})
	if err != nil {
		t.Fatal(err)
	}
	binary.BigEndian.PutUint64(data, uint64(offset))
	return data
}

// newPartition returns a partition with a lane of its own, without brokers.
func newPartition() *partition {
	c := &Consumer{opts: Options{Wake: func(int) {}}, failure: make(chan error, 1)}
	return &partition{lane: &Lane{consumer: c, limit: 1 << 30}}
}

// fetch takes data as the response for p.
func (p *partition) fetch(t testing.TB, data []byte) {
	t.Helper()
	if moved, err := p.convert(&wire.Fetched{Records: reuse.Clone(data)}, nil); !moved || err != nil {
		t.Fatal(moved, err)
	}
}

// TestALaneCountsWhatItKeepsAlive: a small record keeps all that came with it, as where most was aborted.
func TestALaneCountsWhatItKeepsAlive(t *testing.T) {
	for _, codec := range []wire.Codec{wire.None, wire.ZSTD} {
		var b wire.Builder
		b.Reset(nil)
		b.Add(&record.Record{Value: make([]byte, 1<<20)})
		data, err := b.Seal(wire.Producer{ID: 7, Transactional: true}, &wire.Compressor{Codec: codec})
		if err != nil {
			t.Fatal(err)
		}
		p := newPartition()
		aborted := []wire.Aborted{{ProducerID: 7, FirstOffset: 0}}
		if _, err := p.convert(&wire.Fetched{Records: append(data, encode(t, 1, 1)...), Aborted: aborted},
			&wire.Decompressor{Limit: 2 << 20}); err != nil {
			t.Fatal(err)
		}
		if held, _ := p.lane.Bytes(); held < int64(len(data)) {
			t.Errorf("codec %v: the lane counts %d bytes of a response of more than %d", codec, held, len(data))
		}
	}
}

// TestAPositionWithoutRecordsIsHandedOn, also at offset 0: a checkpoint must know of a partition
// that was added, or the loss of its first records goes unseen.
func TestAPositionWithoutRecordsIsHandedOn(t *testing.T) {
	p := newPartition()
	p.push(&fetched{partition: p})
	if b := p.lane.Poll(); b == nil || b.Next != 0 || len(b.Records) != 0 {
		t.Errorf("the subtask gets %+v", b)
	}
}

// TestRecordsAreNotGivenBackTwice: an operator that puts others in their place fills them again,
// while the lane reads into what the batch has by then.
func TestRecordsAreNotGivenBackTwice(t *testing.T) {
	p := newPartition()
	p.fetch(t, append(encode(t, 0, 1), encode(t, 1, batchRecords)...))
	b := p.lane.Poll()
	operator := b.Records
	b.Records = make([]record.Record, 1)
	p.lane.Release(b)
	if again := p.lane.Poll(); again == nil || &again.Records[0] == &operator[0] {
		t.Error("the operator and the next batch have the same records")
	}
}

// TestALaneHasRoomOnceAllOfAFetchIsGivenBack, for each of its records keeps all of it in memory.
func TestALaneHasRoomOnceAllOfAFetchIsGivenBack(t *testing.T) {
	p := newPartition()
	data := append(encode(t, 0, batchRecords), encode(t, batchRecords, 10)...)
	p.fetch(t, data)
	p.lane.consumer.mu.parts = []*partition{p}
	left := int64(batchRecords + 10)
	for _, want := range []int{batchRecords, 10} {
		if got := p.lane.Unpolled(); got != left {
			t.Errorf("%d offsets are unpolled, expected %d", got, left)
		}
		left -= int64(want)
		if held, _ := p.lane.Bytes(); held < int64(len(data)) {
			t.Errorf("%d bytes are held before %d records are read, of %d fetched", held, want, len(data))
		}
		b := p.lane.Poll()
		if len(b.Records) != want || b.Next != b.Records[want-1].Offset+1 {
			t.Fatalf("%d records up to offset %d, expected %d", len(b.Records), b.Next, want)
		}
		p.lane.Release(b)
	}
	if held, _ := p.lane.Bytes(); held != 0 || p.lane.Poll() != nil {
		t.Errorf("%d bytes are held when all is read", held)
	}
}

// TestNothingIsReadPastDamage that the checksum does not tell of: what comes after it would move
// the position over lost records.
func TestNothingIsReadPastDamage(t *testing.T) {
	p := newPartition()
	damaged := encode(t, 7, 3)
	damaged[61] = 0xff // the length of the first record
	binary.BigEndian.PutUint32(damaged[17:], crc32.Checksum(damaged[21:], crc32.MakeTable(crc32.Castagnoli)))
	p.fetch(t, append(encode(t, 0, 7), damaged...))
	p.fetch(t, encode(t, 10, 5))
	if b := p.lane.Poll(); b == nil || len(b.Records) != 7 || b.Next != 7 {
		t.Fatalf("before the damage came %+v", b)
	}
	if b := p.lane.Poll(); b != nil {
		t.Errorf("behind the damage came %d records up to offset %d", len(b.Records), b.Next)
	}
	var unreadable *UnreadableError
	if err := <-p.lane.consumer.failure; !errors.As(err, &unreadable) || unreadable.Offset != 7 {
		t.Errorf("the consumer fails with %v", err)
	}
}

// TestBytesThatWereReadAreThoseOfKafka, without the memory that a record and its headers take here.
func TestBytesThatWereReadAreThoseOfKafka(t *testing.T) {
	var b wire.Builder
	b.Reset(nil)
	b.Add(&record.Record{Value: make([]byte, 100), Headers: make([]record.Header, 3)})
	data, err := b.Seal(wire.Anonymous(), &wire.Compressor{})
	if err != nil {
		t.Fatal(err)
	}
	p := newPartition()
	p.fetch(t, data)
	const batchHeader = 61
	read := len(data) - batchHeader
	if got := p.lane.Poll(); got.Bytes != read+record.Overhead(1, 3) || p.stats.bytes.Load() != int64(read) {
		t.Errorf("a record of %d bytes counts as %d that were read, and %d in memory", read, p.stats.bytes.Load(), got.Bytes)
	}
}

func TestFollowingShowsWhatPollReturnsNext(t *testing.T) {
	p := newPartition()
	p.bound = bound{set: true, end: 7}
	p.fetch(t, append(encode(t, 0, 4), encode(t, 4, 5)...))
	p.lane.Limit(3)

	for _, want := range [][]int64{{3, 4, 5, 6}, {6}, nil} {
		b := p.lane.Poll()
		var got []int64
		for r := range p.lane.Following() {
			got = append(got, r.Offset)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the offsets %v follow a batch that ends at %d, want %v", got, b.Next, want)
		}
		p.lane.Release(b)
	}
}

func TestWideRecordsComeInShortBatches(t *testing.T) {
	const each, batches = 100, 8
	for size, want := range map[int]int{200: each * batches, 1000: each} {
		var data []byte
		for i := range uint64(batches) {
			var b wire.Builder
			b.Reset(nil)
			for range each {
				b.Add(&record.Record{Value: make([]byte, size)})
			}
			sealed, err := b.Seal(wire.Anonymous(), &wire.Compressor{})
			if err != nil {
				t.Fatal(err)
			}
			binary.BigEndian.PutUint64(sealed, i*each) // the base offset
			data = append(data, sealed...)
		}

		p := newPartition()
		p.fetch(t, data)
		for next := want; next <= each*batches; next += want {
			b := p.lane.Poll()
			if len(b.Records) != want || b.Next != int64(next) {
				t.Fatalf("%d records of %d bytes end at %d, want %d up to %d", len(b.Records), size, b.Next, want, next)
			}
			p.lane.Release(b)
		}
	}
}
