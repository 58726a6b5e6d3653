package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Remover deletes topics and consumer groups, and tells who uses them. It serves the cleanup after a
// job is retired (package retire). A running job does not use it.
type Remover struct{ client *kgo.Client }

// NewRemover does no I/O.
func NewRemover(o Options) (*Remover, error) {
	client, err := kgo.NewClient(Franz(o)...)
	return &Remover{client}, err
}

// Close closes the connections.
func (r *Remover) Close() { r.client.Close() }

// failureOf returns the error for a code, unless that is among the harmless ones.
func failureOf(op string, code int16, harmless ...sarama.KError) error {
	if code == 0 || slices.Contains(harmless, sarama.KError(code)) {
		return nil
	}
	return fmt.Errorf("%s: %s", op, CodeName(sarama.KError(code)))
}

// DeleteTopic deletes a topic, if it exists.
func (r *Remover) DeleteTopic(ctx context.Context, name string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames, req.Topics = []string{name}, []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return err
	}

	for _, t := range resp.Topics {
		err = errors.Join(err, failureOf("delete the topic", t.ErrorCode, sarama.ErrUnknownTopicOrPartition))
	}
	return err
}

// DeleteGroup deletes a consumer group, if it exists. The brokers refuse a group with members.
func (r *Remover) DeleteGroup(ctx context.Context, name string) error {
	resp, err := (&kmsg.DeleteGroupsRequest{Groups: []string{name}}).RequestWith(ctx, r.client)
	if err != nil {
		return err
	}

	for _, g := range resp.Groups {
		err = errors.Join(err, failureOf("delete the group", g.ErrorCode, sarama.ErrGroupIDNotFound))
	}
	return err
}

// GroupRights returns this user's authorized operations on a consumer group.
func (r *Remover) GroupRights(ctx context.Context, name string) (Rights, error) {
	req := &kmsg.DescribeGroupsRequest{Groups: []string{name}, IncludeAuthorizedOperations: true}
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return Rights{}, err
	}
	if len(resp.Groups) != 1 {
		return Rights{}, errGroupNotDescribed
	}

	g := &resp.Groups[0]
	return rightsOf(g.AuthorizedOperations), failureOf("describe the group", g.ErrorCode, sarama.ErrGroupIDNotFound)
}

// Writer is a producer for which a partition still has producer state, as DescribeProducers reports.
type Writer struct {
	ID int64
	// TransactionalID is empty if the producer has none, or if this user may not describe it.
	TransactionalID string
	// Last is the timestamp of its last record or marker. Open is true during a transaction.
	Last time.Time
	Open bool
}

// Writers returns the producers of each partition. It needs the Read ACL on the topic.
func (r *Remover) Writers(ctx context.Context, topic *Topic) ([]Writer, error) {
	writers, err := r.producers(ctx, topic)
	if err != nil {
		return nil, err
	}
	resp, err := kmsg.NewPtrListTransactionsRequest().RequestWith(ctx, r.client)
	if err != nil {
		return nil, err
	}

	names := map[int64]string{}
	for _, t := range resp.TransactionStates {
		names[t.ProducerID] = t.TransactionalID
	}
	for i := range writers {
		writers[i].TransactionalID = names[writers[i].ID]
	}
	return writers, failureOf("list the transactions", resp.ErrorCode)
}

// producers returns the producers that each partition of a topic remembers, without their
// transactional IDs. A producer appears once for each partition that it has written to.
func (r *Remover) producers(ctx context.Context, topic *Topic) (writers []Writer, _ error) {
	asked := kmsg.DescribeProducersRequestTopic{Topic: topic.Name}
	for _, p := range topic.Partitions {
		asked.Partitions = append(asked.Partitions, p.ID)
	}
	req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{asked}}
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return nil, err
	}

	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := failureOf("describe the producers, which needs the Read ACL", p.ErrorCode); err != nil {
				return nil, err
			}
			for _, producer := range p.ActiveProducers {
				writers = append(writers, Writer{
					ID: producer.ProducerID, Last: time.UnixMilli(producer.LastTimestamp), Open: producer.CurrentTxnStartOffset >= 0,
				})
			}
		}
	}
	return writers, nil
}
