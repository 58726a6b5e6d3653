package sidecar

import (
	"context"
	"errors"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/deliver"
)

// DeliverOnce serves the sinks that send their results to a service, which a pipeline declares with
// the key deliver. It sends all records in the topics of those sinks, without running the pipeline.
// Each topic has the given number of partitions. It returns a warning for each sink that is stuck,
// which means that its deliveries keep failing. It stores no cursors, so it suits only trial runs
// such as weir dev.
func DeliverOnce(ctx context.Context, s Settings, partitions int32) (warnings []string, err error) {
	cluster, err := kafka.Open(ctx, s.Kafka)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	var cursors []record.Position
	for _, sink := range s.Graph.Delivering() {
		for p := range partitions {
			cursors = append(cursors, record.Position{Source: sink.Name, Topic: sink.Topic, Partition: p, LeaderEpoch: -1})
		}
	}
	// The partition counts are nil, which makes NewGroup skip all destinations other than services,
	// such as databases. The last two arguments describe a job whose only subtask runs here, so
	// this group delivers all partitions.
	group := deliver.NewGroup(&s, nil, cursors, nil, 1, []int{0})
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- group.Run(ctx, func(context.Context, record.CheckpointID) error { return nil }) }()
	err = group.AwaitEnd(ctx, cluster)
	var report jobstatus.Status
	group.Fill(&report)
	stop()
	return report.Warnings, errors.Join(err, <-ended)
}
