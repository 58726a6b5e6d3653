package rendezvous

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkVacant returns errForeign if a stopped application owns a group for which DescribeGroups
// reports no protocol type. The broker would accept a join, and then refuse the application.
//
// DescribeGroups knows only classic groups, so it reports a group of the consumer protocol
// (KIP-848) as missing. A group whose consumers assign their partitions themselves has offsets but
// no protocol type.
func (m *member) checkVacant(ctx context.Context) error {
	if m.usesConsumerProtocol(ctx) {
		return errForeign
	}
	used, err := m.hasOffsets(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("OffsetFetch: %w", err)
	case used:
		return errForeign
	}
	return nil
}

// usesConsumerProtocol reports whether ConsumerGroupDescribe finds the group. A failure counts as
// false, because brokers before Kafka 4 may lack the request.
func (m *member) usesConsumerProtocol(ctx context.Context) bool {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{m.opts.Name}
	resp, err := req.RequestWith(ctx, m.client)
	return err == nil && slices.ContainsFunc(resp.Groups, func(g kmsg.ConsumerGroupDescribeResponseGroup) bool {
		return g.ErrorCode == 0 && g.State != "Dead"
	})
}

// hasOffsets reports whether the group has a committed offset. The broker omits the topics that
// this user may not describe.
func (m *member) hasOffsets(ctx context.Context) (bool, error) {
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group = m.opts.Name // without topics, which means all of them
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = append(req.Groups, group)
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return false, err
	}
	committed := func(p kmsg.OffsetFetchResponseGroupTopicPartition) bool { return p.Offset >= 0 }
	for _, g := range resp.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return false, err
		}
		for _, topic := range g.Topics {
			if slices.ContainsFunc(topic.Partitions, committed) {
				return true, nil
			}
		}
	}
	return false, nil
}
