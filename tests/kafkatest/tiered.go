package kafkatest

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// HeldFetches is the option for a cluster that holds one fetch after another with SleepControl, as
// MoveToTieredStorage does. In kfake's usual mode, a request that sleeps just as the previous one of its
// connection ends can get two goroutines that wake it, which is a data race. With this option, kfake may
// serve a request before a held one of the same connection.
func HeldFetches() kfake.Opt { return kfake.SleepOutOfOrder() }

// TieredStorage imitates the tiered storage of Kafka 3.6, which cancels a read once the wait of its
// fetch is over.
type TieredStorage struct {
	topic string
	// end is the offset below which only the storage has the records of partition 0.
	end int64
	// Cancelled counts the cancelled reads.
	Cancelled atomic.Int64
}

// MoveToTieredStorage makes the records that partition 0 of a topic has so far slow to read. A
// fetch of them takes latency. If its MaxWaitMillis is shorter, the read is cancelled after that
// time, and the response has no records.
func (c *FakeCluster) MoveToTieredStorage(topic string, latency time.Duration) *TieredStorage {
	s := &TieredStorage{topic: topic, end: c.PartitionInfo(topic, 0).HighWatermark}
	id := c.TopicInfo(topic).TopicID
	// If the last result of the callback is false, kfake handles the request as usual. KeepControl
	// keeps the callback for further requests.
	c.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		fetch, ok := req.(*kmsg.FetchRequest)
		// Only a fetch of moved records is slow. It names the topic by name or by ID, depending on
		// its version.
		if !ok || !slices.ContainsFunc(fetch.Topics, func(t kmsg.FetchRequestTopic) bool {
			return (t.Topic == topic || t.TopicID == id) && slices.ContainsFunc(t.Partitions, s.holds)
		}) {
			return nil, nil, false
		}

		wait := time.Duration(fetch.MaxWaitMillis) * time.Millisecond
		c.SleepControl(func() { time.Sleep(min(wait, latency)) })
		if wait >= latency {
			return nil, nil, false
		}
		s.Cancelled.Add(1)
		return s.emptyResponse(fetch, id), nil, true
	})
	return s
}

// holds reports whether a fetch of p starts at a record that was moved to the storage.
func (s *TieredStorage) holds(p kmsg.FetchRequestTopicPartition) bool {
	return p.Partition == 0 && p.FetchOffset < s.end
}

// emptyResponse returns the response to a cancelled read. It has the end offset of the moved
// records, but no records, and it leaves the other partitions out.
func (s *TieredStorage) emptyResponse(fetch *kmsg.FetchRequest, id [16]byte) kmsg.Response {
	part := kmsg.NewFetchResponseTopicPartition()
	part.HighWatermark, part.LastStableOffset = s.end, s.end
	resp := kmsg.NewPtrFetchResponse()
	resp.Version = fetch.Version
	resp.Topics = []kmsg.FetchResponseTopic{
		{Topic: s.topic, TopicID: id, Partitions: []kmsg.FetchResponseTopicPartition{part}},
	}
	return resp
}
