// Package kafkadump copies the contents of a single broker of kfake, franz-go's fake Kafka, and
// starts another broker with them.
//
// A Dump has each partition in Kafka's own format for record batches, with the transaction markers.
// So it keeps offsets, producer epochs, and committed, aborted and open transactions. It does not
// depend on the files in which kfake stores its data.
package kafkadump

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// Dump is the content of a broker.
type Dump struct {
	ClusterID string  `json:"cluster_id"`
	Topics    []Topic `json:"topics"`
	// Producers has the transactional ID of each producer ID.
	Producers map[int64]string `json:"producers"`
	Commits   []Commit         `json:"commits"`
}

// Topic is a topic with its partitions.
type Topic struct {
	Name string `json:"name"`
	// ID is hexadecimal.
	ID         string            `json:"id"`
	Configs    map[string]string `json:"configs,omitempty"`
	Partitions []Partition       `json:"partitions"`
}

// Partition is the log of a partition.
type Partition struct {
	// Batches are the record batches from offset 0 on. The JSON of a Dump does not include them.
	Batches []byte `json:"-"`
	// Start is the offset before which Restore deletes the records.
	Start int64 `json:"start,omitempty"`
}

// Commit is the offset that a consumer group has committed for a partition.
type Commit struct {
	Group     string  `json:"group"`
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Offset    int64   `json:"offset"`
	Metadata  *string `json:"metadata"`
}

// Topic returns the topic with a name, or nil.
func (d *Dump) Topic(name string) *Topic {
	i := slices.IndexFunc(d.Topics, func(t Topic) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	return &d.Topics[i]
}

// Only returns a copy that has the records of only the given topics. The other topics are empty,
// and the offsets of groups are left out.
func (d *Dump) Only(topics []string) *Dump {
	kept := &Dump{ClusterID: d.ClusterID, Producers: d.Producers}
	for _, topic := range d.Topics {
		if !slices.Contains(topics, topic.Name) {
			topic.Partitions = make([]Partition, len(topic.Partitions))
		}
		kept.Topics = append(kept.Topics, topic)
	}
	return kept
}

// Take returns the content of a broker. The result is only consistent if no client writes
// meanwhile.
func Take(t testing.TB, broker *kafkatest.FakeCluster) *Dump {
	t.Helper()
	c := connect(t, broker)
	defer c.client.Close()

	metadata := ask[*kmsg.MetadataResponse](c, kmsg.NewPtrMetadataRequest())
	d := &Dump{ClusterID: *metadata.ClusterID, Producers: c.producers(), Commits: c.commits()}
	for _, listed := range metadata.Topics {
		info := broker.TopicInfo(*listed.Topic)
		topic := Topic{Name: info.Topic, ID: hex.EncodeToString(info.TopicID[:]), Configs: map[string]string{}}
		for name, value := range info.Configs {
			topic.Configs[name] = *value
		}
		for partition := range int32(len(listed.Partitions)) {
			topic.Partitions = append(topic.Partitions, Partition{Batches: c.fetch(topic.Name, partition)})
		}
		d.Topics = append(d.Topics, topic)
	}

	slices.SortFunc(d.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return d
}

// connection sends single requests to the only broker.
type connection struct {
	t      testing.TB
	client *kgo.Client
}

func connect(t testing.TB, broker *kafkatest.FakeCluster) *connection {
	// The requests of Kafka 3.0 identify topics by name and not by ID. They also change the epoch
	// of a producer only in InitProducerId, so Restore can reproduce the recorded epochs.
	options := []kgo.Opt{kgo.SeedBrokers(broker.Brokers()...), kgo.MaxVersions(kversion.V3_0_0())}
	if network := virtual.NetworkOf(t); network != nil {
		options = append(options, kgo.Dialer(network.Dial))
	}
	client, err := kgo.NewClient(options...)
	must(t, err)
	return &connection{t, client}
}

func ask[R kmsg.Response](c *connection, request kmsg.Request) R {
	c.t.Helper()
	response, err := c.client.SeedBrokers()[0].Request(c.t.Context(), request)
	must(c.t, err)
	return response.(R)
}

func (c *connection) check(code int16) {
	c.t.Helper()
	must(c.t, kerr.ErrorForCode(code))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// producers returns the transactional ID of each producer ID that the broker knows.
func (c *connection) producers() map[int64]string {
	ids := map[int64]string{}
	for _, s := range ask[*kmsg.ListTransactionsResponse](c, kmsg.NewPtrListTransactionsRequest()).TransactionStates {
		ids[s.ProducerID] = s.TransactionalID
	}
	return ids
}

// commits returns the committed offsets of all groups, sorted.
func (c *connection) commits() (all []Commit) {
	for _, group := range ask[*kmsg.ListGroupsResponse](c, kmsg.NewPtrListGroupsRequest()).Groups {
		request := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group.Group}}}
		fetched := ask[*kmsg.OffsetFetchResponse](c, request).Groups[0]
		c.check(fetched.ErrorCode)
		for _, topic := range fetched.Topics {
			for _, p := range topic.Partitions {
				all = append(all, Commit{group.Group, topic.Topic, p.Partition, p.Offset, p.Metadata})
			}
		}
	}

	slices.SortFunc(all, func(a, b Commit) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// fetch returns all batches of a partition, including those of open transactions.
func (c *connection) fetch(topic string, partition int32) []byte {
	const maxBytes = 90 << 20
	from := kmsg.NewFetchRequestTopicPartition()
	from.Partition, from.PartitionMaxBytes = partition, maxBytes
	request := kmsg.NewPtrFetchRequest()
	request.MaxBytes = maxBytes
	request.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{from}}}

	fetched := ask[*kmsg.FetchResponse](c, request).Topics[0].Partitions[0]
	c.check(fetched.ErrorCode)
	var end int64
	for _, b := range splitBatches(c.t, fetched.RecordBatches) {
		end = b.FirstOffset + int64(b.NumRecords)
	}
	if end != fetched.HighWatermark {
		c.t.Fatalf("one fetch has read partition %d of %s only up to %d of %d", partition, topic, end, fetched.HighWatermark)
	}
	return fetched.RecordBatches
}

// The attributes of a record batch.
const transactionalBatch, controlBatch = 0x10, 0x20

// splitBatches decodes the record batches of a log. A batch begins with its offset (8 bytes) and
// the length of the rest (4 bytes).
func splitBatches(t testing.TB, log []byte) (batches []kmsg.RecordBatch) {
	const lengthStart, lengthEnd = 8, 12
	for len(log) > 0 {
		size := lengthEnd + binary.BigEndian.Uint32(log[lengthStart:])
		var b kmsg.RecordBatch
		must(t, b.ReadFrom(log[:size]))
		batches = append(batches, b)
		log = log[size:]
	}
	return batches
}
