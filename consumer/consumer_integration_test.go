//go:build integration

package consumer_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestConsumerOnKafka(t *testing.T) {
	testrun.OnlyLong(t, "TestConsumerOnThreeNodes")
	acceptConsumer(t, kafkatest.Start(t).Run)
}

func TestConsumerOnThreeNodes(t *testing.T) {
	acceptConsumer(t, kafkatest.Start(t, kafkatest.Nodes(3)).Run)
}

// TestFault20TheConsumerFollowsLeadersThatDie kills the leader of one partition, and in the long form
// that of each partition in turn. Records arrive before each kill and while the leader is down.
func TestFault20TheConsumerFollowsLeadersThatDie(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(3))
	topic := c.CreateTopic("in", 3)
	r := read(t, c.Endpoint, topic)
	var want []string
	produce := func() {
		value := fmt.Sprint(len(want))
		want = append(want, value)
		for p := range int32(3) {
			c.Produce(topic, kafkatest.Record{Partition: p, Value: []byte(value)})
		}
	}
	kills := int32(1)
	if testrun.Long() {
		kills = 3
	}
	for n := range kills {
		produce()
		leader := c.Leader(topic, n)
		c.Kill(leader)
		produce()
		r.until(c.Offsets(topic))
		c.Restart(leader)
		c.InSync()
	}
	for p := range int32(3) {
		r.want(p, want...)
	}
}
