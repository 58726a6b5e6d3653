//go:build bench

package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

const (
	// profileBytes is the size of a value.
	profileBytes = 1000
	// poolBytes is what values are cut out of. The few values in a block of the state do not compress.
	poolBytes = 32 << 10
	// batchBytes is the size of a batch of records that is sent at once.
	batchBytes = 256 << 10
)

// profileLoad writes new values of keys and knows how many each key has got. One goroutine uses it.
// It shares the processors with the job, so that it makes record batches itself: a client that
// keeps account of each record takes a tenth of the machine.
type profileLoad struct {
	t       *testing.T
	client  *kgo.Client
	broker  string
	topic   string
	random  *rand.Rand
	pool    []byte
	value   []byte
	written []uint32 // by key
	total   int64
	// filling are the batches that records are added to, by partition. Those in sending are in
	// flight; sent gets the outcome.
	filling, sending *[partitions]wire.Builder
	sent             chan error
	// seen has the counts in the output by key, results is their sum, and judged where to read on.
	seen    []uint32
	results int64
	judged  map[int32]kgo.Offset
}

func newProfileLoad(t *testing.T, broker, topic string, keys int) *profileLoad {
	// later ones name topics by their ids
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.MaxVersions(kversion.V3_9_0()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	l := &profileLoad{
		t: t, client: client, broker: broker, topic: topic, random: rand.New(rand.NewPCG(1, 2)),
		written: make([]uint32, keys),
		filling: new([partitions]wire.Builder), sending: new([partitions]wire.Builder), sent: make(chan error, 1),
		seen: make([]uint32, keys), judged: map[int32]kgo.Offset{},
	}
	for p := range partitions {
		l.judged[int32(p)] = kgo.NewOffset().At(0)
		l.filling[p].Reset(nil)
	}
	l.sent <- nil
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	for range poolBytes {
		l.pool = append(l.pool, letters[l.random.IntN(len(letters))])
	}
	return l
}

// any draws a key, each as likely as the others.
func (l *profileLoad) any() uint32 { return l.random.Uint32N(uint32(len(l.written))) }

// visit is an event that leaves the profile as it is: below all of them.
var visit = []byte("-")

// write writes a value that is greater than those before.
func (l *profileLoad) write(key uint32) {
	l.value = fmt.Appendf(l.value[:0], "%012d ", l.total)
	at := l.random.IntN(poolBytes - profileBytes)
	l.value = append(l.value, l.pool[at:at+profileBytes-len(l.value)]...)
	l.add(key, l.value)
}

// add has a record of a key written, which changes its count, with the next batch of its partition.
func (l *profileLoad) add(key uint32, value []byte) {
	l.written[key]++
	l.total++
	r := record.Record{
		Key: binary.BigEndian.AppendUint64(nil, uint64(key)), Value: value, Timestamp: time.Now().UnixMilli(),
	}
	batch := &l.filling[record.Hash(r.Key)%partitions]
	batch.Add(&r)
	if batch.Len() >= batchBytes {
		l.send()
	}
}

// send writes all batches, once those before are acknowledged.
func (l *profileLoad) send() {
	l.t.Helper()
	if err := <-l.sent; err != nil {
		l.t.Fatalf("write profiles: %v", err)
	}
	l.filling, l.sending = l.sending, l.filling
	one := kmsg.NewProduceRequestTopic()
	one.Topic = l.topic
	for p := range partitions {
		l.filling[p].Reset(l.filling[p].Room())
		if l.sending[p].Count == 0 {
			continue
		}
		batch, err := l.sending[p].Seal(wire.Anonymous(), new(wire.Compressor))
		if err != nil {
			l.t.Fatal(err)
		}
		part := kmsg.NewProduceRequestTopicPartition()
		part.Partition, part.Records = int32(p), batch
		one.Partitions = append(one.Partitions, part)
	}
	go func() { l.sent <- l.produce(one) }()
}

func (l *profileLoad) produce(topic kmsg.ProduceRequestTopic) error {
	if topic.Partitions == nil {
		return nil
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, 10_000, []kmsg.ProduceRequestTopic{topic}
	resp, err := req.RequestWith(l.t.Context(), l.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// flush returns when all records are acknowledged.
func (l *profileLoad) flush() {
	l.t.Helper()
	l.send()
	err := <-l.sent
	l.sent <- nil
	if err != nil {
		l.t.Fatalf("write profiles: %v", err)
	}
}

// judge reads the committed output up to what was written so far, which must have the counts 1, 2,
// 3 and so on of each key. It then deletes those records, because the broker keeps them in memory.
func (l *profileLoad) judge(topic string) {
	l.t.Helper()
	reader, err := kgo.NewClient(kgo.SeedBrokers(l.broker),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: l.judged}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		l.t.Fatal(err)
	}
	defer reader.Close()
	for l.results < l.total {
		n := l.fetch(reader)
		if n == 0 {
			l.t.Fatalf("%d results are missing", l.total-l.results)
		}
		l.results += n
	}
	if more := l.fetch(reader); more > 0 {
		l.t.Fatalf("%d results too many", more)
	}
	if err := l.forget(topic); err != nil {
		l.t.Fatalf("delete judged results: %v", err)
	}
	fmt.Printf("exactly once: %d records in, as many results, the counts of %d keys without a gap\n", l.total, len(l.seen))
}

// fetch checks what comes next, and returns how many results that were: none where nothing comes for some seconds.
func (l *profileLoad) fetch(client *kgo.Client) (n int64) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), 5*time.Second)
	defer cancel()
	client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
		n++
		l.judged[r.Partition] = kgo.NewOffset().At(r.Offset + 1)
		key, count := binary.BigEndian.Uint64(r.Key), binary.BigEndian.Uint64(r.Value)
		l.seen[key]++
		if count != uint64(l.seen[key]) || l.seen[key] > l.written[key] {
			l.t.Fatalf("offset %d of partition %d: key %d has the count %d, want %d of %d",
				r.Offset, r.Partition, key, count, l.seen[key], l.written[key])
		}
	})
	return n
}

// forget deletes the results that were judged.
func (l *profileLoad) forget(topic string) error {
	req, one := kmsg.NewPtrDeleteRecordsRequest(), kmsg.NewDeleteRecordsRequestTopic()
	one.Topic = topic
	for p, next := range l.judged {
		part := kmsg.NewDeleteRecordsRequestTopicPartition()
		part.Partition, part.Offset = p, next.EpochOffset().Offset
		one.Partitions = append(one.Partitions, part)
	}
	req.Topics, req.TimeoutMillis = append(req.Topics, one), 10_000
	resp, err := req.RequestWith(l.t.Context(), l.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}
