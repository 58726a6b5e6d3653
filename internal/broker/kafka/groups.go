package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"
)

// This file reads a consumer group: whether it has members, and which offsets it has committed.

// ErrGroupDenied is the error code for a user without an ACL on a consumer group.
const ErrGroupDenied = sarama.ErrGroupAuthorizationFailed

// Membership is what the group coordinator reports about the members of a consumer group.
type Membership struct {
	// Active is true if the group has members now.
	Active bool
	// Joined is true if the group has a protocol type. The first member sets it, and it stays when
	// the members leave.
	Joined bool
}

var errGroupNotDescribed = errors.New("the DescribeGroups response does not describe the group")

// ReadMembership asks b, which must be the coordinator of the group. A group that does not exist
// has the zero Membership.
func ReadMembership(b *sarama.Broker, group string) (Membership, sarama.KError, error) {
	resp, err := b.DescribeGroups(&sarama.DescribeGroupsRequest{Version: 5, Groups: []string{group}})
	if err != nil {
		return Membership{}, 0, err
	}
	if len(resp.Groups) != 1 {
		return Membership{}, 0, errGroupNotDescribed
	}
	described := resp.Groups[0]
	// Brokers report a group that DescribeGroups does not know in either of these two ways.
	if described.Err == sarama.ErrGroupIDNotFound || described.Err == sarama.ErrNoError && described.State == "Dead" {
		return listedMembership(b, group)
	}
	return Membership{Active: len(described.Members) > 0, Joined: described.ProtocolType != ""}, described.Err, nil
}

// listedMembership looks for a group that DescribeGroups does not know. DescribeGroups reports a
// group of the consumer protocol (KIP-848) as dead even if it has members. ListGroups includes it.
func listedMembership(b *sarama.Broker, group string) (m Membership, _ sarama.KError, _ error) {
	resp, err := b.ListGroups(&sarama.ListGroupsRequest{Version: 4})
	if err != nil {
		return m, 0, err
	}
	if protocol, listed := resp.Groups[group]; listed && protocol != "" {
		state := resp.GroupsData[group].GroupState
		m = Membership{Active: state != "Empty" && state != "Dead", Joined: true}
	}
	return m, resp.Err, nil
}

// Group is the state of a consumer group in some partitions.
type Group struct {
	Membership
	// Offsets has no entry for a partition without a committed offset.
	Offsets map[TopicPartition]int64
	// Pending is true if an open transaction has an offset for one of the partitions. Offsets lacks
	// that partition.
	Pending bool
	// Topics are all topics in which the group has offsets, sorted.
	Topics []string
}

// stableOffsets returns what a broker needs to report pending offsets (KIP-447).
func stableOffsets() Need { return Need{APIOffsetFetch, 7, "2.5"} }

// Group reads the members of a consumer group, and then its offsets in parts. It needs the Describe
// ACL on the group. The group is in the cluster of parts, which must be a single one.
func (c *Cluster) Group(ctx context.Context, name string, parts []TopicPartition) (g Group, err error) {
	if len(parts) > 0 {
		if r, _ := c.Route(parts[0].Topic); r != c {
			return r.remoteGroup(ctx, name, c.partitionsIn(r, parts))
		}
	}
	op := "read consumer group " + name
	if lacking, err := c.Lacks(ctx, stableOffsets()); err != nil {
		return g, err
	} else if len(lacking) > 0 {
		return g, fmt.Errorf("%s: %w", op, lacking[0].Unmet())
	}
	err = c.GroupCoordinator(name).
		Do(ctx, FindCoordinator, op, nil, func(b *sarama.Broker) (code sarama.KError, err error) {
			g = Group{Offsets: map[TopicPartition]int64{}}
			g.Membership, code, err = ReadMembership(b, name)
			if code != sarama.ErrNoError || err != nil {
				return code, err
			}
			code, err = g.readTopics(b, name)
			if code != sarama.ErrNoError || err != nil {
				return code, err
			}
			return g.readOffsets(b, name, parts)
		})
	return g, err
}

// readTopics sets g.Topics, from a request for all offsets of the group. A missing group has none.
func (g *Group) readTopics(b *sarama.Broker, name string) (sarama.KError, error) {
	resp, err := b.FetchOffset(&sarama.OffsetFetchRequest{Version: stableOffsets().Version, ConsumerGroup: name})
	if err != nil || resp.Err == sarama.ErrGroupIDNotFound {
		return sarama.ErrNoError, err
	}
	g.Topics = slices.Sorted(maps.Keys(resp.Blocks))
	return resp.Err, nil
}

// readOffsets sets g.Offsets and g.Pending for parts. The request names each partition, because a
// request for all topics would miss a partition whose first offset is still pending.
func (g *Group) readOffsets(b *sarama.Broker, name string, parts []TopicPartition) (sarama.KError, error) {
	req := &sarama.OffsetFetchRequest{Version: stableOffsets().Version, ConsumerGroup: name, RequireStable: true}
	for _, p := range parts {
		req.AddPartition(p.Topic, p.Partition)
	}
	resp, err := b.FetchOffset(req)
	if err != nil || resp.Err == sarama.ErrGroupIDNotFound {
		return sarama.ErrNoError, err
	}
	if resp.Err == sarama.ErrUnstableOffsetCommit {
		g.Pending = true
		return sarama.ErrNoError, nil
	}
	for topic, partitions := range resp.Blocks {
		for partition, o := range partitions {
			switch {
			case o.Err == sarama.ErrUnstableOffsetCommit:
				g.Pending = true
			case o.Err != sarama.ErrNoError:
				return o.Err, nil
			case o.Offset >= 0:
				g.Offsets[TopicPartition{topic, partition}] = o.Offset
			}
		}
	}
	return resp.Err, nil
}
