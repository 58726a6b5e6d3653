package scan

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
)

// EpochEnd returns the offset at which the records of a leader epoch, and of all earlier ones, end. That
// is below an offset which was read in the epoch only if the log has been truncated since (KIP-320).
// EpochEnd returns Forever if the brokers cannot tell.
func (c *Client) EpochEnd(ctx context.Context, t *Topic, partition, epoch int32) (int64, error) {
	in, bare := c.Cluster.Route(t.Name)
	addr, current, err := in.Leader(bare, partition)
	if err != nil {
		return 0, err
	}

	q := wire.EpochsRequest{
		Partitions: []wire.EpochPartition{{Topic: bare, Partition: partition, LeaderEpoch: current, Epoch: epoch}},
	}
	ends, err := kafka.CallConn(ctx, in, kafka.Fetch, addr,
		func(conn *kafka.Conn) ([]wire.EpochEnd, error) { return conn.Epochs(&q) })
	op := fmt.Sprintf("ask where leader epoch %d of %s-%d ends", epoch, t.Name, partition)
	switch {
	case kafka.Unsupported(err):
		return Forever, nil
	case err != nil:
		return 0, fmt.Errorf("%s: %w", op, err)
	case len(ends) != 1:
		return 0, fmt.Errorf("%s: the broker has answered for %d partitions", op, len(ends))
	case ends[0].Code != 0:
		return 0, &kafka.Error{Op: op, Code: sarama.KError(ends[0].Code)}
	case ends[0].End < 0:
		return Forever, nil
	}
	return ends[0].End, nil
}
