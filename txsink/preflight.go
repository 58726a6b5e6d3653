package txsink

import (
	"context"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/txsink/internal/brokercheck"
)

// PreflightOptions say what a job is going to use.
type PreflightOptions = brokercheck.Options

// UnreadyError means that the cluster has only problems that may pass by themselves: brokers did
// not answer, topics did not exist yet, or partitions had no leader.
type UnreadyError = brokercheck.UnreadyError

// Preflight checks that the cluster fits the job: topics, leaders, ACLs, the ledger, and the broker
// settings that transactions depend on. It creates the ledger if it is absent. err joins all
// problems, one line each with its fix, and is an *UnreadyError if all of them may pass. warnings
// name settings that can lose results after a failure.
func Preflight(ctx context.Context, cluster *kafka.Cluster, o PreflightOptions) (warnings []string, err error) {
	return brokercheck.Check(ctx, cluster, o)
}
