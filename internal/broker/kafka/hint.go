package kafka

import (
	"net"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/broker/wire"
)

// Learn applies the leader hint of a NOT_LEADER_OR_FOLLOWER response (KIP-951). brokers holds the
// addresses from the same response. It reports whether the partition's leader was updated. A hint
// without a newer leader epoch is ignored.
func (c *Cluster) Learn(hint *wire.Produced, brokers map[int32]wire.Address) bool {
	if hint.Leader < 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, told := brokers[hint.Leader]; told {
		c.mu.brokers[hint.Leader] = net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port)))
	}
	old := c.mu.topics[hint.Topic]
	// The hint is useless without the leader's address, or without cached metadata of the
	// partition.
	if _, known := c.mu.brokers[hint.Leader]; !known || old == nil || int(hint.Partition) >= len(old.Partitions) {
		return false
	}
	if old.Partitions[hint.Partition].LeaderEpoch >= hint.LeaderEpoch {
		return false
	}
	topic := *old // others may hold the old one
	topic.Partitions = slices.Clone(old.Partitions)
	topic.Partitions[hint.Partition].Leader, topic.Partitions[hint.Partition].LeaderEpoch = hint.Leader, hint.LeaderEpoch
	c.mu.topics[hint.Topic] = &topic
	return true
}
