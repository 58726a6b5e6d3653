package kafka

import (
	"context"
	"fmt"
	"math"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/wire"
)

// EpochEnd returns the offset at which the records of a leader epoch, and of all earlier ones, end.
// If a consumer has read beyond that offset in that epoch, the log has since been truncated
// (KIP-320). EpochEnd returns math.MaxInt64 if the brokers cannot tell. The metadata of the topic
// must have been loaded.
func (c *Cluster) EpochEnd(ctx context.Context, tp TopicPartition, epoch int32) (int64, error) {
	in, bare := c.Route(tp.Topic)
	addr, current, err := in.Leader(bare, tp.Partition)
	if err != nil {
		return 0, err
	}

	q := wire.EpochsRequest{
		Partitions: []wire.EpochPartition{{Topic: bare, Partition: tp.Partition, LeaderEpoch: current, Epoch: epoch}},
	}
	ends, err := CallConn(ctx, in, Fetch, addr, func(conn *Conn) ([]wire.EpochEnd, error) { return conn.Epochs(&q) })
	op := fmt.Sprintf("ask where leader epoch %d of %s ends", epoch, tp)
	switch {
	case Unsupported(err):
		return math.MaxInt64, nil
	case err != nil:
		return 0, fmt.Errorf("%s: %w", op, err)
	case len(ends) != 1:
		return 0, fmt.Errorf("%s: the broker has answered for %d partitions", op, len(ends))
	case ends[0].Code != 0:
		return 0, &Error{Op: op, Code: sarama.KError(ends[0].Code)}
	case ends[0].End < 0:
		return math.MaxInt64, nil
	}
	return ends[0].End, nil
}
