package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// GroupOffset is a committed offset of a consumer group.
type GroupOffset struct {
	Topic       string
	Partition   int32
	Offset      int64
	LeaderEpoch int32
	Metadata    string
}

// byTopicName returns a client whose offset requests name topics. Newer versions use topic IDs.
func (e *Endpoint) byTopicName() *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 8)
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 7)
	versions.SetMaxKeyVersion(kmsg.TxnOffsetCommit.Int16(), 3)
	return e.open(kgo.MaxVersions(versions))
}

// GroupOffsets returns the offsets of a consumer group, sorted by topic and partition. It waits
// until no transaction has pending offsets there.
func (e *Endpoint) GroupOffsets(group string) (all []GroupOffset) {
	e.t.Helper()
	client := e.byTopicName()
	defer client.Close()
	e.Until("stable offsets of group "+group, func(ctx context.Context) error {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group, req.RequireStable = group, true
		resp, err := req.RequestWith(ctx, client)
		all = nil
		// A group that does not exist has no offsets, which is no error.
		if err != nil || resp.ErrorCode == kerr.GroupIDNotFound.Code {
			return err
		}
		err = kerr.ErrorForCode(resp.ErrorCode)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
				all = append(all, GroupOffset{t.Topic, p.Partition, p.Offset, p.LeaderEpoch, *cmp.Or(p.Metadata, new(""))})
			}
		}
		return err
	})
	slices.SortFunc(all, func(a, b GroupOffset) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// CommitGroupOffsets commits offsets without joining the group, like a consumer that assigns its
// own partitions.
func (e *Endpoint) CommitGroupOffsets(group string, offsets ...GroupOffset) {
	e.t.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = group, -1 // -1: the sender is no member
	for _, o := range offsets {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != o.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.Topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{
			Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata,
		})
	}
	client := e.byTopicName()
	defer client.Close()
	e.Until("a commit to group "+group, func(ctx context.Context) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		return err
	})
}

// JoinGroup adds a member that subscribes to a topic and commits nothing. The member stays until
// leave is called or the test ends.
func (e *Endpoint) JoinGroup(group, topic string, opts ...kgo.Opt) (leave func()) {
	e.t.Helper()
	member := e.open(append(opts, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
	leave = sync.OnceFunc(member.Close)
	e.t.Cleanup(leave)
	e.Until("a member of group "+group, func(context.Context) error {
		if _, generation := member.GroupMetadata(); generation <= 0 {
			return errors.New("the member has not joined")
		}
		return nil
	})
	return leave
}

// AddOffset adds a group's offset to the open transaction, which must have written a record.
func (x *Txn) AddOffset(group string, o GroupOffset) *Txn {
	x.e.t.Helper()
	client := x.e.byTopicName()
	defer client.Close()
	x.e.Until("a transactional commit to group "+group, func(ctx context.Context) error {
		producer, epoch, err := x.c.ProducerID(ctx)
		if err != nil {
			return err
		}
		add := kmsg.NewPtrAddOffsetsToTxnRequest()
		add.TransactionalID, add.ProducerID, add.ProducerEpoch, add.Group = x.id, producer, epoch, group
		added, err := add.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(added.ErrorCode)
		}
		if err != nil {
			return err
		}
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = x.id, producer, epoch, group
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: o.Topic,
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
				{Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch},
			}}}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	return x
}
