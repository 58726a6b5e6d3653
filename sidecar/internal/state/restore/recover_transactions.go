package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/txsink"
)

// resolveTimeoutFactor times kafka.start_timeout is the time allowed for resolving the previous
// attempt's transactions. That usually takes under a second. But a partition may have no leader for
// a while, or a transaction coordinator may be loading its log.
const resolveTimeoutFactor = 6

var errResolveTimeout = errors.New("timed out committing or aborting the previous attempt's transactions")

// inDoubtTransactions are the transactions that the previous attempt has not ended.
type inDoubtTransactions struct {
	settings   *settings.Settings
	kafka      *kafka.Cluster
	catalog    *checkpoint.Catalog
	duplicates *duplicate.Detector
	txns       *txsink.Transactions
}

// resolve commits or aborts the previous attempt's transactions and returns the last
// commit record, or nil. If the brokers do not respond, it fails after a timeout instead of waiting
// on, because another instance may be able to reach them and run the job.
func (t inDoubtTransactions) resolve(ctx context.Context) (*txsink.Witness, error) {
	start := t.settings.Timeouts.Start
	asking, cancel := progress.WithTimeout(ctx, start, failure.ErrStartTimeout)
	defer cancel()
	// The hint is the last commit record that is visible now. A later commit may still be in
	// progress.
	hint, err := t.txns.Hint(asking)
	if err != nil {
		return nil, fmt.Errorf("read the ledger: %w", err)
	}
	ctx, cancelResolving := progress.WithTimeout(ctx, duplicate.WatchPeriod(t.settings)+resolveTimeoutFactor*start,
		errResolveTimeout)
	defer cancelResolving()
	// Recovery fences the previous producer, so first make sure that no other instance runs the job.
	if err := t.duplicates.CheckTransactions(ctx, t.txns, hint); err != nil {
		return nil, err
	}
	// The prepared checkpoints have a stored manifest but no visible commit record, and recovery may
	// commit them. Their writer may have been killed before its last fsync, so sync them first. A power
	// failure could otherwise lose the manifest of a committed checkpoint.
	prepared, err := stored.Prepared(ctx, t.catalog, hint, t.settings.Logger)
	if err != nil {
		return nil, err
	}
	if err := stored.MakeDurable(t.catalog, prepared); err != nil {
		return nil, err
	}
	former, err := t.formerOutputs(ctx, hint, prepared)
	if err != nil {
		return nil, err
	}
	last, err := t.txns.RecoverWith(ctx, prepared, former)
	if err != nil {
		return nil, fmt.Errorf("resolve the previous attempt's transactions: %w", err)
	}
	return last, nil
}

// formerOutputs returns the former outputs that belong to the transaction of the last commit or of
// a prepared checkpoint. The pipeline no longer names these topics, but recovery must still check
// that they get the transaction marker. hint is the last visible commit record, or nil.
func (t inDoubtTransactions) formerOutputs(
	ctx context.Context, hint *txsink.Witness, prepared []txsink.Witness,
) ([]txsink.Output, error) {
	if hint != nil {
		prepared = append(slices.Clip(prepared), *hint)
	}

	var topics []checkpoint.Topic
	for _, w := range prepared {
		m, err := t.catalog.Read(ctx, w.Manifest.Name, w.Manifest.Digest)
		err = failure.WrapCheckpoint(err, t.settings.Job, w.Checkpoint, w.Manifest.Name)
		switch {
		case errors.As(err, new(*failure.LostCheckpointError)): // recovery reports that if it needs the checkpoint
		case err != nil:
			return nil, err
		case m.Written != nil:
			topics = append(topics, m.Written.Former...)
		}
	}
	return t.remaining(ctx, topics)
}

// remaining returns those of topics whose markers can still be checked. It leaves out the topics that
// were deleted or recreated, or that the job's ACLs now hide.
func (t inDoubtTransactions) remaining(ctx context.Context, topics []checkpoint.Topic) (list []txsink.Output, _ error) {
	for _, was := range topics {
		exists, err := t.kafka.Exists(ctx, was.Topic)
		if err != nil && !errors.Is(err, kafka.ErrTopicDenied) {
			return nil, err
		}
		if !exists {
			t.settings.Logger.Warn("cannot check the last commit in a former output, which is deleted or denied",
				"topic", was.Topic)
			continue
		}

		is, err := t.kafka.Topic(ctx, was.Topic)
		if err != nil {
			return nil, err
		}
		if isSame(was, is) {
			list = append(list, outputOf(was))
		}
	}
	return list, nil
}
