package life

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/tests/internal/provider"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const partitions = 2

// broker is kfake, with a read_committed consumer that follows some topics.
type broker struct {
	*kafkatest.FakeCluster
	t      *testing.T
	client *kgo.Client
	gate   *provider.Gate
	// compacted has the input topics with cleanup.policy=compact.
	compacted map[string]bool
	mu        struct {
		sync.Mutex
		records map[string][]*kgo.Record
	}
}

func newBroker(t *testing.T) *broker {
	network := virtual.NetworkOf(t)
	noCleaner := kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "2000000000"})
	b := &broker{t: t, compacted: map[string]bool{}}
	b.FakeCluster, b.gate = provider.Start(t, provider.Rules{}, kfake.NumBrokers(1), noCleaner)
	b.mu.records = map[string][]*kgo.Record{}
	var err error
	b.client, err = kgo.NewClient(kgo.SeedBrokers(b.Brokers()...), kgo.Dialer(network.Dial), kgo.DisableClientMetrics(),
		kgo.ConsumeTopics(fees), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	must(t, err)
	t.Cleanup(b.client.Close)
	go b.consume(t.Context())
	return b
}

func (b *broker) consume(ctx context.Context) {
	for ctx.Err() == nil {
		fetched := b.client.PollFetches(ctx)
		b.mu.Lock()
		for r := range fetched.RecordsAll() {
			if !isSpoilers(r) {
				b.mu.records[r.Topic] = append(b.mu.records[r.Topic], r)
			}
		}
		b.mu.Unlock()
	}
}

// createOutput gives a topic the settings of weir topics create, and follows it.
func (b *broker) createOutput(topic string, appends bool) {
	settings := []string{"cleanup.policy=compact", "min.compaction.lag.ms=259200000"}
	if appends {
		settings = nil
	}
	b.CreateExactTopic(topic, partitions, settings...)
	b.client.AddConsumeTopics(topic)
}

// records returns all records that the consumer has got from a topic.
func (b *broker) records(topic string) []*kgo.Record {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clip(b.mu.records[topic])
}

// columns has the JSON fields of any output.
type columns struct {
	ID, A, B int
	TS       string
}

func (c columns) result() result {
	at, _ := time.Parse(time.DateTime, c.TS) // zero without that column
	return result{key{c.ID, at}, row{c.A, c.B}}
}

// results decodes the records of a topic, except for the first skip.
func (b *broker) results(topic string, skip int) (decoded []result) {
	for _, r := range b.records(topic)[skip:] {
		var c columns
		if r.Value != nil {
			must(b.t, json.Unmarshal(r.Value, &c))
		}
		must(b.t, json.Unmarshal(r.Key, &c))
		decoded = append(decoded, c.result())
	}
	return decoded
}

// hasLag reports whether the job's consumer group is behind the end of a topic.
func (b *broker) hasLag(topic string) bool {
	group := b.GroupInfo(jobName)
	return group == nil || slices.ContainsFunc(b.PartitionInfos(topic), func(p *kfake.PartitionInfo) bool {
		return group.Commits[topic][p.Partition].Offset < p.HighWatermark
	})
}

// trim deletes a part of the remaining offsets, as retention does. A compacted topic has no retention.
func (b *broker) trim(topic string, percent int) {
	if b.compacted[topic] {
		return
	}
	for _, p := range b.PartitionInfos(topic) {
		lost := (p.HighWatermark - p.LogStartOffset) * int64(percent) / 100
		must(b.t, b.DeleteRecords(topic, p.Partition, p.LogStartOffset+lost))
	}
}

// setPolicy changes the cleanup.policy of an input, and runs the log cleaner on the inputs.
//
// The cleaner of kfake ignores min.compaction.lag.ms, so the other topics are hidden from it. The
// job cannot notice that, because no time passes.
func (b *broker) setPolicy(topic, policy string) {
	synctest.Wait()
	b.alterPolicy(topic, policy)
	b.compacted[topic] = policy == "compact"

	all, err := kmsg.NewPtrMetadataRequest().RequestWith(b.t.Context(), b.client)
	must(b.t, err)
	hidden := map[string]string{}
	for _, each := range all.Topics {
		name := *each.Topic
		if own := b.TopicInfo(name).Configs["cleanup.policy"]; own != nil && !b.compacted[name] {
			hidden[name] = *own
			b.alterPolicy(name, "delete")
		}
	}
	b.Compact()
	for name, own := range hidden {
		b.alterPolicy(name, own)
	}
}

func (b *broker) alterPolicy(topic, policy string) { b.alter(topic, "cleanup.policy", policy) }

func (b *broker) alter(topic, setting, value string) {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Value: &value}},
	}}
	response, err := request.RequestWith(b.t.Context(), b.client)
	must(b.t, err)
	must(b.t, kerr.ErrorForCode(response.Resources[0].ErrorCode))
}
