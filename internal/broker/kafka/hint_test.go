package kafka

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/wire"
)

// notLeader is an answer to a write to t-0 that names broker 7 as its leader.
func notLeader(epoch int32) *wire.Produced {
	return &wire.Produced{Topic: "t", Code: int16(sarama.ErrNotLeaderForPartition), Leader: 7, LeaderEpoch: epoch}
}

func TestANewerLeaderIsLearnt(t *testing.T) {
	_, c := open(t, 1, "t")
	before, err := c.Topic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	was, epoch := before.Partitions[0].Leader, before.Partitions[0].LeaderEpoch
	brokers := map[int32]wire.Address{7: {Host: "::1", Port: 99}}
	if c.Learn(notLeader(epoch), brokers) {
		t.Error("a leader of the same epoch counts as news")
	}
	if !c.Learn(notLeader(epoch+1), brokers) {
		t.Fatal("a leader of a newer epoch is not taken")
	}
	if addr, e, err := c.Leader("t", 0); addr != "[::1]:99" || e != epoch+1 || err != nil {
		t.Errorf("leader %s of epoch %d, %v", addr, e, err)
	}
	if before.Partitions[0].Leader != was {
		t.Error("metadata that was handed out has changed")
	}
	if c.Learn(&wire.Produced{Topic: "t", Leader: -1}, brokers) {
		t.Error("an answer without a hint teaches something")
	}
}
