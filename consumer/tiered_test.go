package consumer

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// oneBroker returns a cluster with the topic "in" of two partitions, and a consumer that has not started.
func oneBroker(t *testing.T) (*kafkatest.FakeCluster, *fixture, *Consumer) {
	k := kafkatest.Fake(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "in"), kafkatest.HeldFetches())
	cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: k.Brokers(), Network: virtual.NetworkOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)

	f := &fixture{k.Cluster, cluster, make(chan struct{}, 1)}
	o := f.options(nil)
	o.FetchBytes, o.Prefetch, o.Discovery = 1, 1<<20, time.Minute
	c, err := New(t.Context(), cluster, o)
	if err != nil {
		t.Fatal(err)
	}
	return k, f, c
}

// longestWait follows the fetches, and has the longest wait in milliseconds.
func longestWait(k *kafkatest.FakeCluster) *atomic.Int32 {
	longest := new(atomic.Int32)
	k.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.KeepControl()
		longest.Store(max(longest.Load(), req.(*kmsg.FetchRequest).MaxWaitMillis))
		return nil, nil, false
	})
	return longest
}

func TestSlowTieredStorageIsRead(t *testing.T) {
	for name, paused := range map[string]bool{"alone": false, "beside a paused partition": true} {
		virtual.Subtest(t, name, func(t *testing.T) {
			const batches, latency = 10, 2 * time.Second
			k, f, c := oneBroker(t)
			for range batches {
				k.Produce("in", kafkatest.Record{Value: []byte("old")})
			}
			storage := k.MoveToTieredStorage("in", latency)
			c.Lane(0).Pause(record.SourcePartition{Partition: 1}, paused)
			f.run(t, c)

			time.Sleep(batches*latency + time.Second)
			if got, cancelled := c.Lane(0).Unpolled(), storage.Cancelled.Load(); got != batches || cancelled != 1 {
				t.Errorf("%d of %d records are fetched, and %d reads were cancelled", got, batches, cancelled)
			}

			longest := longestWait(k)
			time.Sleep(time.Minute)
			if got := time.Duration(longest.Load()) * time.Millisecond; got == 0 || got > DefaultMaxWait {
				t.Errorf("at the end of the partition, a fetch waits for %v", got)
			}
		})
	}
}

func TestAnOpenTransactionDoesNotLengthenTheWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k, f, c := oneBroker(t)
		k.Produce("in", kafkatest.Record{Value: []byte("committed")})
		k.Transactional("open").Begin().Write("in", kafkatest.Record{Value: []byte("hidden")})
		longest := longestWait(k)
		f.run(t, c)

		time.Sleep(3 * time.Second)
		if got := time.Duration(longest.Load()) * time.Millisecond; got != DefaultMaxWait || c.Lane(0).Unpolled() != 1 {
			t.Errorf("a fetch waits for %v, and %d records are fetched", got, c.Lane(0).Unpolled())
		}
	})
}
