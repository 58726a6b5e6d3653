package txsink

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// After an edit, a job may still have to write to, or recover in, a topic that its pipeline no
// longer has. This file adds such topics to the transactions.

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

// RecoverWith resolves the in-doubt transactions of an earlier attempt that had further outputs.
// New transactions do not include those. Recover describes prepared and the result.
func (t *Transactions) RecoverWith(ctx context.Context, prepared []Witness, further []Output) (*Witness, error) {
	outputs, partitions := t.opts.Outputs, t.partitions
	defer func() { t.opts.Outputs, t.partitions = outputs, partitions }()

	for _, out := range further {
		t.include(out)
	}
	return t.Recover(ctx, prepared)
}

// AddOutput adds a topic to all transactions, of which none may have begun. After Recover, it also writes the
// markers that the topic has missed.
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
