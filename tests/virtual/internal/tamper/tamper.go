// Package tamper makes a topic of kfake show other records than it has, as a broker would after a loss or
// a corruption. Kafka's API cannot remove or change one record, nor forge the producer of one.
package tamper

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// Change edits the committed records of a topic, which are in the order of their offsets in each
// partition. The result must keep that order.
type Change func(records []*kgo.Record) []*kgo.Record

// LoseLast removes the last record, and with it all others of its key if it has one.
func LoseLast(records []*kgo.Record) []*kgo.Record {
	last := records[len(records)-1]
	return slices.DeleteFunc(records, func(r *kgo.Record) bool {
		return r == last || last.Key != nil && string(r.Key) == string(last.Key)
	})
}

// AlterLast gives the last record another value.
func AlterLast(records []*kgo.Record) []*kgo.Record {
	records[len(records)-1].Value = []byte(`{"altered":true}`)
	return records
}

// With shows the changed records to each reader outside a fetch session, until undo is called. The topic
// must get no records meanwhile.
func With(t *testing.T, c *kafkatest.FakeCluster, topic string, change Change) (undo func()) {
	t.Helper()
	client, err := scan.Open(t.Context(), kafka.Options{Brokers: c.Brokers(), Network: virtual.NetworkOf(t)})
	must(t, err)
	defer client.Close()
	described, err := client.Describe(t.Context(), topic)
	must(t, err)
	var records []*kgo.Record
	must(t, client.Each(t.Context(), described, described.Spans, func(r *kgo.Record) error {
		records = append(records, r)
		return nil
	}))
	if len(records) == 0 {
		t.Fatalf("topic %s has no record", topic)
	}

	shown := &view{described, change(records)}
	var isUndone atomic.Bool
	c.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		fetch, _ := req.(*kmsg.FetchRequest)
		if isUndone.Load() || !shown.answers(fetch) {
			return nil, nil, false
		}
		return shown.respond(fetch), nil, true
	})
	return func() { isUndone.Store(true) }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// view is a topic with changed records.
type view struct {
	*scan.Topic
	records []*kgo.Record
}

func (v *view) answers(fetch *kmsg.FetchRequest) bool {
	if fetch.SessionEpoch != -1 || len(fetch.Topics) != 1 {
		return false
	}
	asked := fetch.Topics[0]
	isBeforeEnd := func(p kmsg.FetchRequestTopicPartition) bool { return p.FetchOffset < v.Spans[p.Partition].To }
	return (asked.Topic == v.Name || asked.TopicID == v.ID) && slices.ContainsFunc(asked.Partitions, isBeforeEnd)
}

func (v *view) respond(fetch *kmsg.FetchRequest) kmsg.Response {
	topic := kmsg.FetchResponseTopic{Topic: v.Name, TopicID: v.ID}
	for _, asked := range fetch.Topics[0].Partitions {
		part, span := kmsg.NewFetchResponseTopicPartition(), v.Spans[asked.Partition]
		part.Partition, part.LogStartOffset = asked.Partition, span.From
		part.HighWatermark, part.LastStableOffset = span.To, span.To

		next := asked.FetchOffset
		for _, r := range v.records {
			if r.Partition == asked.Partition && r.Offset >= next {
				part.RecordBatches, next = appendBatch(part.RecordBatches, r), r.Offset+1
			}
		}
		if next < span.To { // an empty batch takes the reader past the last marker
			part.RecordBatches = sealed(part.RecordBatches, kmsg.RecordBatch{FirstOffset: span.To - 1, ProducerID: -1})
		}
		topic.Partitions = append(topic.Partitions, part)
	}

	resp := kmsg.NewPtrFetchResponse()
	resp.Version, resp.Topics = fetch.Version, []kmsg.FetchResponseTopic{topic}
	return resp
}

func appendBatch(dst []byte, r *kgo.Record) []byte {
	one := kmsg.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		one.Headers = append(one.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	one.Length = int32(len(one.AppendTo(nil)) - 1) // the length 0 takes one byte
	at := r.Timestamp.UnixMilli()
	return sealed(dst, kmsg.RecordBatch{
		FirstOffset: r.Offset, FirstTimestamp: at, MaxTimestamp: at, ProducerID: r.ProducerID,
		NumRecords: 1, Records: one.AppendTo(nil),
	})
}

// sealed appends a batch with its length and its checksum.
func sealed(dst []byte, b kmsg.RecordBatch) []byte {
	const lengthAt, bodyAt, checksumAt, checkedAt = 8, 12, 17, 21
	b.Magic = 2
	encoded := b.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[lengthAt:], uint32(len(encoded)-bodyAt))
	checksum := crc32.Checksum(encoded[checkedAt:], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(encoded[checksumAt:], checksum)
	return append(dst, encoded...)
}
