package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func open(t *testing.T, brokers int, topics ...string) (*kfake.Cluster, *Cluster) {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(brokers), kfake.SeedTopics(3, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	c, err := Open(t.Context(), Options{Brokers: fake.ListenAddrs()}, topics...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return fake, c
}

func TestClusterKnowsTopicsAndLeaders(t *testing.T) {
	_, c := open(t, 2)
	topic, err := c.Topic(t.Context(), "t")
	if err != nil || len(topic.Partitions) != 3 || topic.ID == [16]byte{} {
		t.Fatalf("topic %+v, %v", topic, err)
	}
	for p := range int32(3) {
		if addr, _, err := c.Leader("t", p); err != nil || addr == "" {
			t.Errorf("leader of t-%d: %q, %v", p, addr, err)
		}
	}
	if _, _, err := c.Leader("t", 9); !errors.Is(err, ErrNoLeader) {
		t.Errorf("leader of t-9: %v", err)
	}
}

// TestOnlyRefreshWaitsAfterAnotherCall: a commit looks each time, and must not wait for the look of the one before.
func TestOnlyRefreshWaitsAfterAnotherCall(t *testing.T) {
	_, c := open(t, 1, "t")
	const looks = 5
	took := func(ask func(context.Context, ...string) error) time.Duration {
		begin := time.Now()
		for range looks {
			if err := ask(t.Context(), "t"); err != nil {
				t.Fatal(err)
			}
		}
		return time.Since(begin)
	}
	if refreshes := took(c.Refresh); refreshes < (looks-1)*refreshGap {
		t.Errorf("%d refreshes in %v", looks, refreshes)
	}
	// Looks that wait for each other are slow in every round. A stall slows only some rounds.
	for range 100 {
		if took(c.Look) < (looks-1)*refreshGap {
			return
		}
	}
	t.Errorf("%d looks always take as long as if they waited for each other", looks)
}

func TestAMissingTopicIsNamed(t *testing.T) {
	_, c := open(t, 1)
	_, err := c.Topic(t.Context(), "nope")
	if !errors.Is(err, sarama.ErrUnknownTopicOrPartition) || !strings.Contains(err.Error(), "nope") {
		t.Errorf("got %v", err)
	}
	if _, err := c.Topic(t.Context(), "t"); err != nil {
		t.Errorf("after the failure: %v", err)
	}
}

func TestAnUnreachableBrokerIsToldInOneLine(t *testing.T) {
	_, err := Open(t.Context(), Options{Brokers: []string{"127.0.0.1:1"}})
	if err == nil || !strings.Contains(Describe(err), "nothing listens") {
		t.Errorf("got %v", err)
	}
}

func TestCallEndsWithItsContext(t *testing.T) {
	fake, c := open(t, 1)
	addr := fake.ListenAddrs()[0]
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	_, err := Call(ctx, c, Control, addr, func(b *sarama.Broker) (*sarama.FetchResponse, error) {
		r := &sarama.FetchRequest{Version: 11, MaxWaitTime: 4000, MinBytes: 1 << 20, MaxBytes: 1 << 20}
		r.AddBlock("t", 0, 0, 1<<20, -1)
		return b.Fetch(r)
	})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	if _, err := c.Topic(t.Context(), "t"); err != nil {
		t.Errorf("the next request on a new connection: %v", err)
	}
}

// TestABrokerThatOnlyListens gets one request and no more: each would cost its timeout.
func TestABrokerThatOnlyListens(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	requests := make(chan int, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		n := 0
		for length := make([]byte, 4); ; n++ {
			if _, err = io.ReadFull(conn, length); err == nil {
				_, err = io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(length)))
			}
			if err != nil {
				break
			}
		}
		requests <- n
	}()
	c := new(Cluster)
	if err := c.conns.init(Options{ControlTimeout: 50 * time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = Call(t.Context(), c, Control, l.Addr().String(), func(b *sarama.Broker) (*sarama.MetadataResponse, error) {
		return b.GetMetadata(&sarama.MetadataRequest{Version: 9})
	})
	if err == nil || !strings.Contains(Describe(err), "does not answer in time") {
		t.Errorf("got %v", err)
	}
	if n := <-requests; n > 1 { // none where the time was up before the first
		t.Errorf("it got %d requests", n)
	}
}

func TestListOffsetsAcrossBrokers(t *testing.T) {
	_, c := open(t, 3, "t")
	parts := []TopicPartition{{"t", 0}, {"t", 1}, {"t", 2}}
	for _, at := range []int64{Latest, Earliest} {
		got, err := c.ListOffsets(t.Context(), parts, at, sarama.ReadCommitted)
		if err != nil || len(got) != 3 || got[parts[1]] != 0 {
			t.Errorf("offsets %v, %v", got, err)
		}
	}
}

// TestWhatHasNoLeaderIsLeftOut, be it a partition or a topic that is gone.
func TestWhatHasNoLeaderIsLeftOut(t *testing.T) {
	_, c := open(t, 2, "t")
	parts := []TopicPartition{{"gone", 0}, {"t", 9}, {"t", 1}}
	if got, err := c.ExtentsNow(t.Context(), parts); !errors.Is(err, ErrNoLeader) ||
		!reflect.DeepEqual(got, map[TopicPartition]Extent{parts[2]: {}}) {
		t.Errorf("extents %v, %v", got, err)
	}
	if got, err := c.Since(t.Context(), parts, time.Now()); !errors.Is(err, ErrNoLeader) || len(got) != 1 {
		t.Errorf("offsets %v, %v", got, err)
	}
}

// TestClassesCoverWhatBrokersWereSeenToAnswer has the codes that each request was answered with by real brokers.
func TestClassesCoverWhatBrokersWereSeenToAnswer(t *testing.T) {
	for r, want := range map[Request]map[int16]Class{
		InitProducerID:     {51: Retry, 14: Refresh, 15: Refresh, 16: Refresh, 7: Retry, 90: Fenced, 50: Stop},
		AddPartitionsToTxn: {51: Retry, 14: Refresh, 15: Refresh, 16: Refresh, 7: Retry, 90: Fenced, 49: Fenced, 55: Stop},
		ProduceBatch: {
			19: Retry, 6: Refresh, 7: Retry, 3: Refresh, 5: Refresh, 20: Retry, 47: Fenced, 48: Stop, 45: Stop,
		},
		AddOffsetsToTxn: {51: Retry, 14: Refresh, 15: Refresh, 16: Refresh, 7: Retry, 90: Fenced, 48: Stop},
		TxnOffsetCommit: {51: Retry, 14: Refresh, 15: Refresh, 16: Refresh, 7: Retry, 47: Fenced, 25: Stop},
		EndTxn: {
			51: Retry, 14: Refresh, 15: Refresh, 16: Refresh, 7: Retry, 90: Witness, 49: Witness, 48: Witness, 47: Witness,
		},
		ListOffsets: {78: Retry, 6: Refresh, 5: Refresh, 74: Refresh, 75: Retry},
		FetchBatch:  {78: Retry, 6: Refresh, 5: Refresh, 74: Refresh, 75: Retry, 1: Stop},
	} {
		for code, class := range want {
			if got := Classify(r, &Error{Op: "x", Code: sarama.KError(code)}); got != class {
				t.Errorf("request %d, code %d: class %v, want %v", r, code, got, class)
			}
		}
	}
}

// TestAnAnswerThatIsBehind neither moves a leader back nor takes partitions away.
func TestAnAnswerThatIsBehind(t *testing.T) {
	id := sarama.Uuid{1}
	known := &Topic{
		Name: "in", ID: id, Partitions: []Partition{{ID: 0, Leader: 2, LeaderEpoch: 5}, {ID: 1, Leader: 1, LeaderEpoch: 0}},
	}
	behind := &sarama.TopicMetadata{
		Name: "in", Uuid: id, Partitions: []*sarama.PartitionMetadata{{ID: 0, Leader: 1, LeaderEpoch: 4}},
	}
	if got := topicOf(behind, known); !reflect.DeepEqual(got.Partitions, known.Partitions) {
		t.Errorf("partitions %+v", got.Partitions)
	}
	behind.Uuid = sarama.Uuid{2}
	if got := topicOf(behind, known); len(got.Partitions) != 1 || got.Partitions[0].Leader != 1 {
		t.Errorf("a topic that was created again has %+v", got.Partitions)
	}
}

func TestAMissingTopicFailsOnlyThoseWhoNameIt(t *testing.T) {
	_, c := open(t, 1)
	c.mu.topics["gone"] = nil // another caller has named it, and shares the next request
	if exists, err := c.Exists(t.Context(), "t"); !exists {
		t.Errorf("the topic t is not found: %v", err)
	}
	if err := c.Look(t.Context(), "t", "gone"); !errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		t.Errorf("a lookup of both topics returns %v", err)
	}
}

func TestADeletionIsAwaitedUntilTheBrokersKnowOfIt(t *testing.T) {
	fake, c := open(t, 1)
	topic, err := c.Topic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	if err := fake.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}

	// The broker lags for two requests. It then has a new topic of that name.
	var asked atomic.Int32
	fake.ControlKey(int16(kmsg.Metadata), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		found := kmsg.MetadataResponseTopic{Topic: &topic.Name, TopicID: topic.ID}
		if asked.Add(1) > 2 {
			found.TopicID[0]++
		}
		return &kmsg.MetadataResponse{Version: request.GetVersion(), Topics: []kmsg.MetadataResponseTopic{found}}, nil, true
	})
	if err := c.AwaitDeletion(t.Context(), topic); err != nil || asked.Load() != 3 {
		t.Errorf("the wait has ended after %d requests: %v", asked.Load(), err)
	}
}
