package scan

import (
	"errors"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t *testing.T, o kafka.Options) *Client {
	t.Helper()
	o.DialTimeout, o.ControlTimeout = kafkatest.Patience, kafkatest.Patience
	c, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func value(v string) kafkatest.Record { return kafkatest.Record{Value: []byte(v)} }

// read returns the values of a topic. between runs after the topic was described.
func read(t *testing.T, c *Client, name string, between func()) (values string, err error) {
	t.Helper()
	topic, err := c.Describe(t.Context(), name)
	if err != nil {
		return "", err
	}
	between()
	err = c.Each(t.Context(), topic, topic.Spans, func(r *Record) error {
		values += string(r.Value)
		return nil
	})
	return values, err
}

// acceptCommitted ends a scan on an aborted record whose marker lies behind an open transaction.
func acceptCommitted(t *testing.T, k *kafkatest.Endpoint, o kafka.Options) {
	t.Helper()
	name := k.CreateTopic("t", 2)
	first, second := k.Transactional(name+"1"), k.Transactional(name+"2")
	first.Begin().Write(name, value("a")).Commit()
	k.Settled(name)
	first.Begin().Write(name, value("x"))
	second.Begin().Write(name, value("y"))
	first.Abort()
	k.Produce(name, value("z"))
	if got, err := read(t, open(t, o), name, func() {}); got != "a" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestOnlyCommittedRecords(t *testing.T) {
	k := kafkatest.Fake(t)
	acceptCommitted(t, k.Endpoint, kafka.Options{Brokers: k.Brokers()})
}

func TestAnEpochEndsWhereTheNextLeaderBegins(t *testing.T) {
	k := kafkatest.Fake(t)
	name := k.Endpoint.CreateTopic("t", 1)
	k.Produce(name, value("a"), value("b"))
	if err := k.MoveTopicPartition(name, 0, int32(k.Leader(name, 0)+1)%3); err != nil {
		t.Fatal(err)
	}
	k.Produce(name, value("c"))

	c := open(t, kafka.Options{Brokers: k.Brokers()})
	topic, err := c.Describe(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	for epoch, want := range []int64{2, 3} {
		end, err := c.Cluster.EpochEnd(t.Context(), kafka.TopicPartition{Topic: topic.Name}, int32(epoch))
		if end != want || err != nil {
			t.Errorf("epoch %d ends at %d, %v; want %d", epoch, end, err, want)
		}
	}
}

func TestChangesDuringAScan(t *testing.T) {
	k := kafkatest.Fake(t)
	name := k.Endpoint.CreateTopic("t", 1)
	k.Produce(name, value("a"))
	k.Produce(name, value("b"))
	c := open(t, kafka.Options{Brokers: k.Brokers()})
	got, err := read(t, c, name, func() {
		k.Produce(name, value("c"))
		if err := errors.Join(k.DeleteRecords(name, 0, 1),
			k.MoveTopicPartition(name, 0, int32(k.Leader(name, 0)+1)%3)); err != nil {
			t.Fatal(err)
		}
	})
	if got != "b" || err != nil {
		t.Errorf("after retention, a new record and a new leader: %q, %v", got, err)
	}
	got, err = read(t, c, name, func() {
		k.Endpoint.DeleteTopic(name)
		k.CreateExactTopic(name, 1)
		k.Produce(name, value("x"), value("y"), value("z"))
	})
	if got != "" || err == nil {
		t.Errorf("a recreated topic: %q, %v", got, err)
	}
	if _, err := c.Describe(t.Context(), "absent"); !errors.Is(err, ErrNoTopic) {
		t.Errorf("an absent topic: %v", err)
	}
}
