package scan

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// withOneRecord returns a client of a cluster whose topic "t" has the record "a".
func withOneRecord(t *testing.T) (*kafkatest.FakeCluster, *Client, *Topic) {
	k := kafkatest.Fake(t, kafkatest.HeldFetches())
	k.CreateExactTopic("t", 1)
	k.Produce("t", value("a"))
	c := open(t, kafka.Options{Brokers: k.Brokers(), Network: virtual.NetworkOf(t)})
	topic, err := c.Describe(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	return k, c, topic
}

func TestAScanReadsSlowTieredStorage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k, c, _ := withOneRecord(t)
		k.MoveToTieredStorage("t", 2*time.Second)
		if got, err := read(t, c, "t", func() {}); got != "a" || err != nil {
			t.Errorf("read %q, %v", got, err)
		}
	})
}

func TestPollWaitsForTieredStorageButNotForNewRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k, c, topic := withOneRecord(t)
		k.MoveToTieredStorage("t", 2*time.Second)
		k.Transactional("open").Begin().Write("t", value("hidden"))

		var next int64
		for i, want := range []time.Duration{0, 2 * time.Second, 0, 0} {
			began := time.Now()
			_, progress, err := c.Poll(t.Context(), topic, []Span{{next, Forever}})
			if err != nil || time.Since(began).Round(time.Second) != want {
				t.Fatalf("poll %d takes %v, want %v: %v", i, time.Since(began), want, err)
			}
			next = progress[0].Next
		}
		if next != 1 {
			t.Errorf("the polls end at offset %d, want 1", next)
		}
	})
}
