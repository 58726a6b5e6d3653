package kafkadump

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/tests/kafkatest"
)

// Restore starts a broker with the content of the dump. It writes the batches and ends the
// transactions again, so only the timestamps of the markers change.
func (d *Dump) Restore(t testing.TB, options ...kfake.Opt) *kafkatest.FakeCluster {
	t.Helper()
	broker := kafkatest.Fake(t, append(options, kfake.NumBrokers(1), kfake.DataDir(d.declareTopics(t)))...)
	r := &restorer{connection: connect(t, broker), ids: d.Producers, epochs: map[int64]int16{}}
	defer r.client.Close()

	for _, topic := range d.Topics {
		for i, p := range topic.Partitions {
			r.logs = append(r.logs, &pendingLog{topic.Name, int32(i), splitBatches(t, p.Batches)})
		}
	}
	r.writeLogs()
	for _, commit := range d.Commits {
		r.commit(commit)
	}

	for _, topic := range d.Topics {
		for i, p := range topic.Partitions {
			must(t, broker.DeleteRecords(topic.Name, int32(i), p.Start))
		}
	}
	return broker
}

// declareTopics returns a data directory of kfake with the empty topics. Checkpoints have the IDs
// of their topics, and no request can choose an ID. So this function alone depends on kfake's
// files.
func (d *Dump) declareTopics(t testing.TB) (dir string) {
	var topics []map[string]any
	for _, topic := range d.Topics {
		id, err := hex.DecodeString(topic.ID)
		must(t, err)
		topics = append(topics, map[string]any{
			"name": topic.Name, "id": id, "partitions": len(topic.Partitions), "replicas": 1,
			"configs": topic.Configs,
		})
	}

	dir = t.TempDir()
	for name, content := range map[string]map[string]any{
		"meta.json":   {"version": 1, "cluster_id": d.ClusterID},
		"topics.json": {"version": 1, "topics": topics},
	} {
		text, err := json.Marshal(content)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	return dir
}

// pendingLog has the batches of a partition that are not restored yet.
type pendingLog struct {
	topic     string
	partition int32
	batches   []kmsg.RecordBatch
}

// transaction is an ended transaction. It is identified by its producer and epoch, so the recorded
// job must not have used one epoch for two transactions.
type transaction struct {
	producer int64
	epoch    int16
	// ended is the timestamp of the markers.
	ended int64
	// commits is false for an aborted transaction. logs are the partitions that have its markers.
	commits bool
	logs    []*pendingLog
}

func isMarker(b kmsg.RecordBatch) bool { return b.Attributes&controlBatch != 0 }

func (x *transaction) owns(b kmsg.RecordBatch) bool {
	return b.ProducerID == x.producer && b.ProducerEpoch == x.epoch
}

// isNext reports whether no other marker precedes that of x in any of its partitions.
func (x *transaction) isNext() bool {
	return !slices.ContainsFunc(x.logs, func(l *pendingLog) bool {
		return !x.owns(l.batches[slices.IndexFunc(l.batches, isMarker)])
	})
}

// restorer writes the partitions of a dump to an empty broker, with the requests of a producer.
type restorer struct {
	*connection
	// ids has the transactional ID of each producer ID.
	ids  map[int64]string
	logs []*pendingLog
	// epochs has the current epoch of each producer that the broker knows.
	epochs map[int64]int16
}

// writeLogs ends the transactions in their original order, and writes the batches before each
// marker. The batches that remain then belong to no transaction, or to an open one.
func (r *restorer) writeLogs() {
	for pending := r.transactions(); len(pending) > 0; {
		next := slices.IndexFunc(pending, (*transaction).isNext)
		if next < 0 {
			r.t.Fatal("the partitions disagree on the order of transactions")
		}
		r.end(pending[next])
		pending = slices.Delete(pending, next, next+1)
	}

	for _, l := range r.logs {
		r.writeUpToMarker(l)
	}
}

// transactions returns the ended transactions, oldest first.
func (r *restorer) transactions() (all []*transaction) {
	for _, l := range r.logs {
		for _, b := range l.batches {
			if !isMarker(b) {
				continue
			}
			i := slices.IndexFunc(all, func(x *transaction) bool { return x.owns(b) })
			if i < 0 {
				i = len(all)
				all = append(all, &transaction{b.ProducerID, b.ProducerEpoch, b.MaxTimestamp, r.isCommit(b), nil})
			}
			all[i].logs = append(all[i].logs, l)
		}
	}

	slices.SortStableFunc(all, func(a, b *transaction) int {
		return cmp.Or(cmp.Compare(a.ended, b.ended), cmp.Compare(a.epoch, b.epoch))
	})
	return all
}

// isCommit reports whether a marker commits its transaction. The key of its control record has two
// bytes of version and two of type.
func (r *restorer) isCommit(marker kmsg.RecordBatch) bool {
	const typeStart, commitType = 2, 1
	var control kmsg.Record
	must(r.t, control.ReadFrom(marker.Records))
	return binary.BigEndian.Uint16(control.Key[typeStart:]) == commitType
}

// end writes the batches before the markers of x, and then commits or aborts x. The broker writes
// new markers for that, so those of the dump are skipped.
func (r *restorer) end(x *transaction) {
	for _, l := range x.logs {
		r.writeUpToMarker(l)
		l.batches = l.batches[1:]
	}

	r.join(x.producer, x.epoch, x.logs...)
	r.check(ask[*kmsg.EndTxnResponse](r.connection, &kmsg.EndTxnRequest{
		TransactionalID: r.ids[x.producer], ProducerID: x.producer, ProducerEpoch: x.epoch, Commit: x.commits,
	}).ErrorCode)
}

// writeUpToMarker produces the pending batches of l, up to its next marker or its end. It fails the
// test if a batch does not get its original offset.
func (r *restorer) writeUpToMarker(l *pendingLog) {
	for ; len(l.batches) > 0 && !isMarker(l.batches[0]); l.batches = l.batches[1:] {
		b := l.batches[0]
		request := kmsg.NewPtrProduceRequest()
		if b.Attributes&transactionalBatch != 0 {
			r.join(b.ProducerID, b.ProducerEpoch, l)
			request.TransactionID = new(r.ids[b.ProducerID])
		}

		offset := b.FirstOffset
		b.FirstOffset, b.PartitionLeaderEpoch = 0, -1 // the checksum covers neither
		partitions := []kmsg.ProduceRequestTopicPartition{{Partition: l.partition, Records: b.AppendTo(nil)}}
		request.Topics = []kmsg.ProduceRequestTopic{{Topic: l.topic, Partitions: partitions}}
		written := ask[*kmsg.ProduceResponse](r.connection, request).Topics[0].Partitions[0]
		r.check(written.ErrorCode)
		if written.BaseOffset != offset {
			r.t.Fatalf("offset %d of %s has moved to %d", offset, l.topic, written.BaseOffset)
		}
	}
}

// join adds partitions to the transaction of a producer with the given epoch.
func (r *restorer) join(producer int64, epoch int16, logs ...*pendingLog) {
	r.raiseEpoch(producer, epoch)
	request := &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: r.ids[producer], ProducerID: producer, ProducerEpoch: epoch,
	}
	for _, l := range logs {
		topic := kmsg.AddPartitionsToTxnRequestTopic{Topic: l.topic, Partitions: []int32{l.partition}}
		request.Topics = append(request.Topics, topic)
	}
	for _, topic := range ask[*kmsg.AddPartitionsToTxnResponse](r.connection, request).Topics {
		r.check(topic.Partitions[0].ErrorCode)
	}
}

// raiseEpoch calls InitProducerId until the producer has reached the given epoch. The producer gets
// its recorded ID again, because kfake derives that from the transactional ID.
func (r *restorer) raiseEpoch(producer int64, epoch int16) {
	for current, known := r.epochs[producer]; !known || current < epoch; current, known = r.epochs[producer] {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID = new(r.ids[producer])
		request.TransactionTimeoutMillis = int32(kafkatest.Patience.Milliseconds())
		response := ask[*kmsg.InitProducerIDResponse](r.connection, request)
		r.check(response.ErrorCode)
		if response.ProducerID != producer {
			r.t.Fatalf("%q has the producer ID %d, want %d", r.ids[producer], response.ProducerID, producer)
		}
		r.epochs[producer] = response.ProducerEpoch
	}
}

func (r *restorer) commit(c Commit) {
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset, p.Metadata = c.Partition, c.Offset, c.Metadata
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = c.Group
	request.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: c.Topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}},
	}
	r.check(ask[*kmsg.OffsetCommitResponse](r.connection, request).Topics[0].Partitions[0].ErrorCode)
}
