package txsink

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// An edit of the pipeline can remove an output topic. The job may still have to write to that
// topic, or to resolve an earlier transaction in it. This file adds such topics to the transactions.

func (o Output) partitions() (list []kafka.TopicPartition) {
	for p := range o.Partitions {
		list = append(list, kafka.TopicPartition{Topic: o.Topic, Partition: p})
	}
	return list
}

// include adds the partitions of out to those of every transaction, unless its topic is there
// already. It copies the slices, so that RecoverWith can put the former ones back.
func (t *Transactions) include(out Output) {
	if !slices.Contains(t.topics(), out.Topic) {
		t.opts.Outputs = append(slices.Clip(t.opts.Outputs), out)
		t.partitions = slices.Concat(t.partitions, out.partitions())
	}
}

// RecoverWith is Recover for a job whose earlier attempts wrote to topics that are no longer
// outputs. The parameter further lists those topics. They count as outputs during the recovery, but
// new transactions do not include them. See Recover for the parameter prepared and the result.
func (t *Transactions) RecoverWith(ctx context.Context, prepared []Witness, further []Output) (*Witness, error) {
	outputs, partitions := t.opts.Outputs, t.partitions
	defer func() { t.opts.Outputs, t.partitions = outputs, partitions }()

	for _, out := range further {
		t.include(out)
	}
	return t.Recover(ctx, prepared)
}

// AddOutput adds a topic to all future transactions. It must be called before the first Open. If
// TopicIDs already has an ID for the topic, that ID stays. If Recover has run, AddOutput also
// repairs the job's transactions that hang in the topic because a broker lost their markers.
func (t *Transactions) AddOutput(ctx context.Context, out Output, id record.TopicID) error {
	ids := map[string]record.TopicID{out.Topic: id}
	maps.Copy(ids, t.opts.TopicIDs)
	t.opts.TopicIDs = ids
	t.include(out)

	// Recover has not run yet, and will repair this topic with the others.
	if t.proved == nil {
		return nil
	}
	return t.settleMarkers(ctx)
}
