package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// fixture is a fake cluster with a topic "in" of two partitions.
type fixture struct {
	fake    *kfake.Cluster
	cluster *kafka.Cluster
	woken   chan struct{}
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	fake := kafkatest.Fake(t, kfake.NumBrokers(2), kfake.SeedTopics(2, "in"), kafkatest.HeldFetches()).Cluster
	c, err := kafka.Open(t.Context(), kafka.Options{Brokers: fake.ListenAddrs(), Network: virtual.NetworkOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &fixture{fake, c, make(chan struct{}, 1)}
}

// produce appends n records to each partition, in record batches of up to 16 KiB.
func (f *fixture) produce(t *testing.T, n int) {
	t.Helper()
	f.produceCompressed(t, kgo.NoCompression(), n)
}

// produceCompressed does not use sarama, whose global ticker and channels do not work in virtual
// time.
func (f *fixture) produceCompressed(t *testing.T, codec kgo.CompressionCodec, n int) {
	t.Helper()
	network := tcp.OrSystem(virtual.NetworkOf(t))
	client, err := kgo.NewClient(kgo.SeedBrokers(f.fake.ListenAddrs()...), kgo.Dialer(network.Dial),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec),
		kgo.ProducerBatchMaxBytes(16<<10), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	var records []*kgo.Record
	for i := range 2 * n {
		records = append(records, &kgo.Record{
			Topic: "in", Partition: int32(i % 2), Key: fmt.Append(nil, i/2), Value: []byte("value"),
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}},
		})
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) options(positions []record.Position) Options {
	return Options{
		Sources: []Source{{Name: "src", Topic: "in", Start: kafka.Earliest}}, Positions: positions, Subtasks: 1,
		Owner: func(int32, int32) int { return 0 }, Prefetch: 1 << 10, Discovery: 20 * time.Millisecond,
		Wake: func(int) {
			select {
			case f.woken <- struct{}{}:
			default:
			}
		},
	}
}

// run starts a consumer; its end is checked at the end of the test.
func (f *fixture) run(t *testing.T, c *Consumer) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("Run returned %v", err)
		}
	})
}

// read takes batches until both partitions are read to their ends, and returns the offsets by partition.
func (f *fixture) read(t *testing.T, c *Consumer, until map[int32]int64) map[int32][]int64 {
	t.Helper()
	got, next := map[int32][]int64{}, map[int32]int64{}
	for {
		b := c.Lane(0).Poll()
		if b == nil {
			done := true
			for p, end := range until {
				done = done && next[p] >= end
			}
			if done {
				return got
			}
			select {
			case <-f.woken:
			case <-t.Context().Done():
				t.Fatal("the test is over")
			}
			continue
		}
		for _, r := range b.Records {
			if string(r.Key) != fmt.Sprint(r.Offset) || string(r.Value) != "value" || len(r.Headers) != 1 || r.Timestamp == 0 {
				t.Fatalf("record %+v", r)
			}
			got[r.Partition] = append(got[r.Partition], r.Offset)
		}
		next[b.At.Partition] = b.Next
		c.Lane(0).Release(b)
	}
}

func TestConsumerReadsEverythingInOrderWithinItsPrefetch(t *testing.T) {
	for name, codec := range map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			f := newFixture(t)
			const n = 5000
			f.produceCompressed(t, codec, n)
			c, err := New(t.Context(), f.cluster, f.options(nil))
			if err != nil {
				t.Fatal(err)
			}
			f.run(t, c)
			for p, offsets := range f.read(t, c, map[int32]int64{0: n, 1: n}) {
				for i, o := range offsets {
					if o != int64(i) {
						t.Fatalf("partition %d: record %d has offset %d", p, i, o)
					}
				}
			}
		})
	}
}

func TestConsumerGoesOnFromItsPositionsAndFollowsLeaders(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 100)
		topic, err := f.cluster.Topic(t.Context(), "in")
		if err != nil {
			t.Fatal(err)
		}
		c, err := New(t.Context(), f.cluster, f.options([]record.Position{
			{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 0, Offset: 90, LeaderEpoch: -1},
			{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 1, Offset: 95, LeaderEpoch: -1},
		}))
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		got := f.read(t, c, map[int32]int64{0: 100, 1: 100})
		if len(got[0]) != 10 || len(got[1]) != 5 {
			t.Fatalf("read %v", got)
		}
		f.fake.ShufflePartitionLeaders()
		f.produce(t, 0)
		for p := range int32(2) {
			if err := f.fake.MoveTopicPartition("in", p, 1-p); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestConsumerStopsAtAGapAndAtARecreatedTopic(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		topic, err := f.cluster.Topic(t.Context(), "in")
		if err != nil {
			t.Fatal(err)
		}
		c, err := New(t.Context(), f.cluster,
			f.options([]record.Position{{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 0, Offset: 50}}))
		if err != nil {
			t.Fatal(err)
		}
		var gap *GapError
		if err := c.Run(t.Context()); !errors.As(err, &gap) || gap.Wanted != 50 || gap.End != 10 {
			t.Errorf("Run returned %v", err)
		}
		var recreated *RecreatedError
		_, err = New(t.Context(), f.cluster,
			f.options([]record.Position{{Source: "src", Topic: "in", TopicID: record.TopicID{1}, Partition: 0, Offset: 5}}))
		if !errors.As(err, &recreated) {
			t.Errorf("New returned %v", err)
		}
	})
}

// TestAGapAfterTheLastCheckpointIsForTheNextAttempt: what was read since is not committed, so nothing may be lost.
func TestAGapAfterTheLastCheckpointIsForTheNextAttempt(t *testing.T) {
	p := &partition{start: record.Position{Offset: 5}, next: 5}
	if err := p.lost(&GapError{Wanted: 5, End: 4}); !errors.As(err, new(*GapError)) {
		t.Errorf("at the position of the checkpoint: %v", err)
	}
	p.next = 7
	if err := p.lost(&GapError{Wanted: 7, End: 6}); err == nil || errors.As(err, new(*GapError)) {
		t.Errorf("after it: %v", err)
	}
}

// TestOneUndecidedPartitionHoldsUpNoOther, where its leader is behind what the metadata says.
func TestOneUndecidedPartitionHoldsUpNoOther(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		f.fake.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
			for _, topic := range req.(*kmsg.OffsetForLeaderEpochRequest).Topics {
				answer := kmsg.OffsetForLeaderEpochResponseTopic{Topic: topic.Topic}
				for _, p := range topic.Partitions {
					answer.Partitions = append(answer.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{
						Partition: p.Partition, ErrorCode: int16(sarama.ErrUnknownLeaderEpoch),
					})
				}
				resp.Topics = append(resp.Topics, answer)
			}
			return resp, nil, true
		})
		if err := f.fake.MoveTopicPartition("in", 1, 0); err != nil { // both have one leader
			t.Fatal(err)
		}
		if err := f.fake.MoveTopicPartition("in", 0, 0); err != nil {
			t.Fatal(err)
		}
		topic, err := f.cluster.Topic(t.Context(), "in")
		if err != nil {
			t.Fatal(err)
		}
		c, err := New(t.Context(), f.cluster, f.options([]record.Position{
			{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 0, Offset: 7, LeaderEpoch: 3},
			{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 1, LeaderEpoch: -1},
		}))
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		if got := f.read(t, c, map[int32]int64{1: 10}); len(got[1]) != 10 || len(got[0]) != 0 {
			t.Errorf("read %v", got)
		}
	})
}

// TestATruncatedLogThatHasGrownAgain is longer than what was read of it, and has other records.
func TestATruncatedLogThatHasGrownAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		f.fake.ControlKey(kmsg.OffsetForLeaderEpoch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.fake.KeepControl()
			asked, resp := req.(*kmsg.OffsetForLeaderEpochRequest), req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
			for _, topic := range asked.Topics {
				answer := kmsg.OffsetForLeaderEpochResponseTopic{Topic: topic.Topic}
				for _, p := range topic.Partitions {
					if p.LeaderEpoch != 3 {
						t.Errorf("asked for epoch %d", p.LeaderEpoch)
					}
					answer.Partitions = append(answer.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{
						Partition: p.Partition, LeaderEpoch: 2, EndOffset: 4,
					})
				}
				resp.Topics = append(resp.Topics, answer)
			}
			return resp, nil, true
		})
		topic, err := f.cluster.Topic(t.Context(), "in")
		if err != nil {
			t.Fatal(err)
		}
		o := f.options([]record.Position{
			{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 0, Offset: 7, LeaderEpoch: 3},
			{Source: "src", Topic: "in", TopicID: topic.ID, Partition: 1, Offset: 4, LeaderEpoch: 3},
		})
		c, err := New(t.Context(), f.cluster, o)
		if err != nil {
			t.Fatal(err)
		}
		var gap *GapError
		if err := c.Run(t.Context()); !errors.As(err, &gap) || gap.Partition != 0 || gap.Wanted != 7 || gap.End != 4 {
			t.Errorf("Run returned %v", err)
		}
		o.Sources[0].AcceptLoss = acceptAll
		if c, err = New(t.Context(), f.cluster, o); err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		got := f.read(t, c, map[int32]int64{0: 10, 1: 10})
		if want := []int64{4, 5, 6, 7, 8, 9}; !slices.Equal(got[0], want) || !slices.Equal(got[1], want) {
			t.Errorf("read %v, want %v of both", got, want)
		}
	})
}

// refuse answers fetches with a code and no records where when says so of the broker that was asked.
func (f *fixture) refuse(code sarama.KError, when func(node int32) bool) {
	f.fake.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.fake.KeepControl()
		if !when(f.fake.CurrentNode()) {
			return nil, nil, false
		}
		if code == sarama.ErrNoError { // a broker holds a fetch that has neither records nor an error
			millis := req.(*kmsg.FetchRequest).MaxWaitMillis
			wait := time.Duration(millis) * time.Millisecond
			f.fake.SleepControl(func() { time.Sleep(wait) })
		}

		resp := req.ResponseKind().(*kmsg.FetchResponse)
		for _, topic := range req.(*kmsg.FetchRequest).Topics {
			answer := kmsg.FetchResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				answer.Partitions = append(answer.Partitions,
					kmsg.FetchResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
			}
			resp.Topics = append(resp.Topics, answer)
		}
		return resp, nil, true
	})
}

// TestABrokerThatCannotReadForAWhile, as with remote storage that fails, ends no consumer.
func TestABrokerThatCannotReadForAWhile(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		var refused atomic.Int64
		f.refuse(sarama.ErrUnknown, func(int32) bool { return refused.Add(1) <= 5 })
		c, err := New(t.Context(), f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		f.read(t, c, map[int32]int64{0: 10, 1: 10})
	})
}

// TestABatchThatNoAnswerHasRoomFor is not asked for again, but named.
func TestABatchThatNoAnswerHasRoomFor(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		batch := make([]byte, 101<<20)
		copy(batch, (&kmsg.RecordBatch{Length: 101<<20 - 12, Magic: 2, LastOffsetDelta: 6}).AppendTo(nil))
		var sent atomic.Bool
		f.fake.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.fake.KeepControl()
			if !slices.ContainsFunc(req.(*kmsg.FetchRequest).Topics[0].Partitions,
				func(p kmsg.FetchRequestTopicPartition) bool { return p.Partition == 1 }) {
				return nil, nil, false
			}
			if sent.Swap(true) {
				cancel(errors.New("it is asked for again"))
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			resp.Topics = []kmsg.FetchResponseTopic{{Topic: "in", Partitions: []kmsg.FetchResponseTopicPartition{
				{
					Partition: 0, RecordBatches: []byte("little"),
					AbortedTransactions: make([]kmsg.FetchResponseTopicPartitionAbortedTransaction, 2),
				},
				{Partition: 1, RecordBatches: batch},
			}}}
			return resp, nil, true
		})
		c, err := New(ctx, f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		err = c.Run(ctx)
		if !errors.As(err, new(*UnreadableError)) {
			t.Fatalf("Run returned %v", err)
		}
		for _, want := range []string{"source src", "in-1 at offset 0", "max.message.bytes", "before offset 7"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q does not say %q", err, want)
			}
		}
	})
}

// TestRetentionBeforeTheFirstRead takes what nobody was promised: the source begins with the first
// record that there is.
func TestRetentionBeforeTheFirstRead(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		c, err := New(t.Context(), f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		if err := f.fake.DeleteRecords("in", 0, 4); err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		if got := f.read(t, c, map[int32]int64{0: 10, 1: 10}); len(got[0]) != 6 || len(got[1]) != 10 {
			t.Errorf("read %v", got)
		}
	})
}

// TestAPartitionWithoutALeaderHoldsUpNoOther that is new as well: nobody can tell where it begins.
func TestAPartitionWithoutALeaderHoldsUpNoOther(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		c, err := New(t.Context(), f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		const unled = 7 // the topic has no such partition, so there is no leader of it
		if got := c.led(c.opts.Sources[0], []int32{0, unled, 1}); !slices.Equal(got, []int32{0, 1}) ||
			!c.sites[c.cluster].unstarted {
			t.Errorf("asked are the leaders of %v, and again: %v", got, c.sites[c.cluster].unstarted)
		}
	})
}

// TestALeaderThatWasDeposedIsLeft, though it does not know: it is cut off from the other brokers,
// and answers that nothing came.
func TestALeaderThatWasDeposedIsLeft(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		old, asked := f.fake.LeaderFor("in", 1), make(chan struct{}, 1)
		f.refuse(sarama.ErrNoError, func(node int32) bool {
			if node == old {
				select {
				case asked <- struct{}{}:
				default:
				}
			}
			return node == old
		})
		c, err := New(t.Context(), f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		<-asked
		if err := f.fake.MoveTopicPartition("in", 1, 1-old); err != nil {
			t.Fatal(err)
		}
		f.produce(t, 10)
		f.read(t, c, map[int32]int64{1: 10})
	})
}

// TestAStartByTimeMissesNothing that is committed while the start is looked for.
func TestAStartByTimeMissesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		first, came := int64(0), false
		f.fake.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			f.fake.KeepControl()
			at := req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp
			if first == 0 {
				first = at
			}
			if at != first && !came {
				came = true
				f.fake.SleepControl(func() { f.produce(t, 1) })
			}
			return nil, nil, false
		})
		o := f.options(nil)
		o.Sources[0].Start = time.Now().Add(-time.Hour).UnixMilli()
		c, err := New(t.Context(), f.cluster, o)
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		f.read(t, c, map[int32]int64{0: 1, 1: 1})
	})
}

// TestAnOffsetOutOfRangeInATopicThatAnotherBrokerLacks expects a metadata refresh. The code that
// waits for the topic then reports what happened to it.
func TestAnOffsetOutOfRangeInATopicThatAnotherBrokerLacks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := &Consumer{cluster: newFixture(t).cluster}
		if class, err := c.gap(t.Context(), &partition{topic: "deleted"}); class != kafka.Refresh {
			t.Errorf("class %v, error %v", class, err)
		}
	})
}

func TestAGapNamesTheOtherPartitionsThatHaveOne(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		for p := range int32(2) {
			if err := f.fake.DeleteRecords("in", p, 6); err != nil {
				t.Fatal(err)
			}
		}

		for offset, want := range map[int64]string{
			3: "in-1 (3 to 5)", 12: "in-1 (10 to 11)", 6: "--reload src", 10: "--reload src",
		} {
			o := f.options([]record.Position{
				{Source: "src", Topic: "in", Offset: 2, LeaderEpoch: -1},
				{Source: "src", Topic: "in", Partition: 1, Offset: offset, LeaderEpoch: -1},
			})
			o.Owner = func(_, partition int32) int { return []int{0, Elsewhere}[partition] }
			c, err := New(t.Context(), f.cluster, o)
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Run(t.Context()); !errors.As(err, new(*GapError)) || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("with in-1 at offset %d, Run returned %v; want the ending %q", offset, err, want)
			}
		}
	})
}
