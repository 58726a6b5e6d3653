package deliver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/topology"
)

// A bounded run must not end before its destinations have all results. This file waits for that.

// AwaitDurable waits until each partition has delivered all records that are in it at the time of
// the call. AwaitEnd gives up on a partition whose delivery has had a problem for stuckAfter.
// AwaitDurable waits for such a partition too.
func (g *Group) AwaitDurable(ctx context.Context, cluster *kafka.Cluster) error {
	ends := map[*partition]int64{}
	for _, r := range g.readers {
		// Ask for the high watermarks. Just after a commit, its marker may not have reached a
		// partition yet, so the last stable offset would still exclude the results of that commit.
		listed, err := cluster.ListOffsets(ctx, r.topicPartitions(), kafka.Latest, kafka.ReadUncommitted)
		if err != nil {
			return fmt.Errorf("sink %s: %w", r.sink.Name, err)
		}
		for _, p := range r.partitions {
			ends[p] = listed[kafka.TopicPartition{Topic: r.sink.Topic, Partition: p.number}]
		}
	}
	if err := g.AwaitEnd(ctx, cluster); err != nil {
		return err
	}
	for p, end := range ends {
		for now := p.progress(); now.lacks(end); now = p.progress() {
			if err := sleep.For(ctx, endPoll); err != nil {
				return err
			}
		}
	}
	return nil
}

// CompleteTables runs g, in place of Run, until each database has all committed results. Other
// kinds of destinations are skipped. It is safe even if another process delivers to the same table,
// because the cursors that the database stores fence one of the two writers. It notes the cursors
// for package backlog, so g must have all partitions. A table that gets whole checkpoints is written
// up to the last cut of SetCuts.
func (g *Group) CompleteTables(ctx context.Context, cluster *kafka.Cluster) error {
	g.readers = slices.DeleteFunc(g.readers, func(r *reader) bool { return topology.DestinationOf(r.sink).Table == nil })

	var unsettled error
	for _, r := range g.readers {
		if r.table == nil {
			continue
		}
		r.table.isLast = true
		if news := r.table.announced.Load(); news != nil && news.Unsettled {
			unsettled = fmt.Errorf("sink %s: the last checkpoint is not settled", r.sink.Name)
		}
	}

	noting := ctx
	ctx, stop := context.WithCancel(ctx)
	go func() {
		// Run fails only if its callback does, and this one cannot.
		_ = g.Run(ctx, func(context.Context, record.CheckpointID) error { return nil })
	}()
	err := g.AwaitDurable(ctx, cluster)
	stop()
	<-g.stopped
	if err != nil || len(g.readers) == 0 {
		return err
	}
	return errors.Join(unsettled, outputs.NoteCursors(noting, g.readers[0].catalog, delivered(g.resuming[0])))
}
