package sidecar

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/view"
	"github.com/weirstream/weir/topology"
)

// This file has the operations on a job's stored state that Weir's commands use: savepoints,
// comparisons, transactions and the forcing of a new cluster. It forwards to internal packages,
// which the commands cannot import.

type (
	// Comparison lists what a start from a checkpoint or savepoint would do with each operator.
	Comparison = ops.Comparison
	// JobTransaction is the state of one transactional ID of a job.
	JobTransaction = ops.JobTransaction
	// JobTransactions lists and ends the transactions of a job that runs elsewhere or not at all.
	JobTransactions = ops.JobTransactions
	// Progress is called from time to time while a savepoint is written. It receives the name of
	// the current operator, and the number of that operator's entries that were written so far.
	Progress = ops.Progress
	// Reformed is what an instance knows of its job after Reform.
	Reformed = ops.Reformed
	// StateOf selects a savepoint, a checkpoint or, if it is zero, the last committed checkpoint.
	StateOf = ops.StateOf
	// TransactionList is the result of JobTransactions.List.
	TransactionList = ops.TransactionList
)

var (
	// ErrAgainst means that the argument of Compare names neither the checkpoint nor a savepoint.
	ErrAgainst = ops.ErrAgainst
	// ErrReservedName means that the name of a savepoint has the form of a scheduled one.
	ErrReservedName = ops.ErrReservedName
)

// CreateSavepoint makes a savepoint of the last committed checkpoint. It does not disturb a running
// job. The ledger identifies that checkpoint; without transactions it is the newest in the store.
func CreateSavepoint(ctx context.Context, s Settings, name string, p Progress) (*checkpoint.Saved, error) {
	return ops.CreateSavepoint(ctx, s, name, p)
}

// SavepointName returns the default name of a savepoint.
func SavepointName(now time.Time) string { return ops.SavepointName(now) }

// OpenSavepoint is like FindSavepoint, but also completes an automatic savepoint. The job takes such
// a savepoint before an edit or a rebuild, by only keeping the files of its last checkpoint.
// OpenSavepoint writes the savepoint's own copy of the state, if that does not exist yet.
func OpenSavepoint(ctx context.Context, s Settings, c *checkpoint.Catalog, name string) (*checkpoint.Saved, error) {
	return ops.OpenSavepoint(ctx, s, c, name)
}

// FindSavepoint reads a savepoint by its name, by JOB/NAME, or by the path of its directory, which
// begins with a slash or a dot.
func FindSavepoint(ctx context.Context, catalog *checkpoint.Catalog, name string) (*checkpoint.Saved, error) {
	return stored.FindSavepoint(ctx, catalog, name)
}

// LastCommitted returns the manifest of the last committed checkpoint, or a *NothingCommittedError.
func LastCommitted(ctx context.Context, s Settings, catalog *checkpoint.Catalog) (*checkpoint.Manifest, error) {
	return ops.LastCommitted(ctx, s, catalog)
}

// LookInto calls use with the state of a savepoint or of a checkpoint. It pins a checkpoint
// meanwhile, which asks the running job not to delete it. It connects to Kafka only to find the last
// committed checkpoint. If that one is deleted despite the pin, use is called again with a newer one.
func LookInto(
	ctx context.Context, s Settings, catalog *checkpoint.Catalog, of StateOf, use func(context.Context, *view.View) error,
) error {
	return ops.LookInto(ctx, s, catalog, of, use)
}

// DumpState calls visit for each key of the given operators in v.
func DumpState(ctx context.Context, s Settings, v *view.View, operators []string, visit func(*view.Row) error) error {
	return ops.DumpState(ctx, s, v, operators, visit)
}

// Compare compares the pipeline with stored state. against is "checkpoint", which needs Kafka, or
// "savepoint:NAME".
func Compare(ctx context.Context, s Settings, catalog *checkpoint.Catalog, against string) (*Comparison, error) {
	if name, ok := strings.CutPrefix(against, "savepoint:"); ok && name != "" {
		return ops.CompareSavepoint(ctx, s, catalog, name)
	}
	if against != "checkpoint" {
		return nil, fmt.Errorf("%q: %w", against, ErrAgainst)
	}
	return restore.CompareStart(ctx, s, catalog)
}

// ComparePipelines is like Compare, but uses neither Kafka nor a store. It derives a checkpoint
// from before, the deployed pipeline, whose file is called name. now is the edited pipeline.
// Comparison.Assumptions lists what only a real checkpoint could confirm.
func ComparePipelines(before, now *topology.Graph, name string) (*Comparison, error) {
	return ops.ComparePipelines(before, now, name)
}

// OpenTransactions connects to Kafka. Missing topics are no error, because open transactions may be
// all that is left of a job.
func OpenTransactions(ctx context.Context, s Settings) (*JobTransactions, error) {
	return ops.OpenTransactions(ctx, s)
}

// Reform forces a new cluster with this instance as its only member, after a majority of the voters
// was lost permanently. The instance must not be running. The other instances are refused until
// their cluster.dir is empty. Reform does not use Kafka and can be repeated after a failure.
func Reform(s *Settings) (Reformed, error) { return ops.Reform(s) }
