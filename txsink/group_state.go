package txsink

import (
	"context"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// Weir commits its input offsets to a consumer group, only so that tools can show its lag. It must
// not overwrite the offsets of another application with the same group ID. This file reads two
// signs of such an application: the group has members, which Weir's has not, or an offset lacks the
// mark that Weir puts into the metadata of each offset that it commits.

// groupState is what the group coordinator reports about a consumer group.
type groupState struct {
	// members is true if the group has members now.
	members bool
	// joined is true if the group has a protocol type. The first member sets it, and it stays when
	// the members leave.
	joined bool
	// marked counts the offsets that carry Weir's mark, and unmarked lists the others.
	marked   int
	unmarked []record.Position
}

// readGroup returns the state of the group. The Read ACL on the group permits all its requests.
func (t *Transactions) readGroup(ctx context.Context) (state groupState, err error) {
	group := t.opts.Group
	err = t.group.Do(ctx, kafka.FindCoordinator, "inspect consumer group "+group, t.tried,
		func(b *sarama.Broker) (sarama.KError, error) {
			state = groupState{}
			// Read the members before the offsets. In the other order, a consumer that commits and
			// leaves between the two requests would appear in neither response.
			if code, err := state.readMembers(b, group); code != sarama.ErrNoError || err != nil {
				return code, err
			}
			return state.readOffsets(b, group)
		})
	return state, err
}

func (g *groupState) readMembers(b *sarama.Broker, group string) (sarama.KError, error) {
	m, code, err := kafka.ReadMembership(b, group)
	g.members, g.joined = m.Active, m.Joined
	return code, err
}

// readOffsets reads the committed offsets of all topics. It does not wait for open transactions.
func (g *groupState) readOffsets(b *sarama.Broker, group string) (sarama.KError, error) {
	resp, err := b.FetchOffset(&sarama.OffsetFetchRequest{Version: 7, ConsumerGroup: group})
	if err != nil || resp.Err == sarama.ErrGroupIDNotFound {
		return sarama.ErrNoError, err
	}
	for topic, partitions := range resp.Blocks {
		for partition, o := range partitions {
			switch {
			case o.Err != sarama.ErrNoError:
				return o.Err, nil
			case o.Offset < 0: // no commit
			case o.Metadata == offsetMark(o.Offset):
				g.marked++
			default:
				g.unmarked = append(g.unmarked, record.Position{
					Topic: topic, Partition: partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch,
				})
			}
		}
	}
	return resp.Err, nil
}

// GroupIsWeirs reports whether the consumer group has no members, and only offsets that Weir wrote.
// A group without any offset does not count as Weir's.
func (t *Transactions) GroupIsWeirs(ctx context.Context) (bool, error) {
	state, err := t.readGroup(ctx)
	return err == nil && !state.members && state.marked > 0 && len(state.unmarked) == 0, err
}
