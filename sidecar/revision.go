package sidecar

import (
	"context"

	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/run/cluster"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
)

// Revision returns the revision of the pipeline in s, as the status shows it. It does not use Kafka.
func Revision(s Settings) (string, error) { return revision.Of(&s) }

// revisionCheck returns a function that fails if the pipeline of this instance could not continue
// the job. It first repeats the deferred checks: those checks of the start (package preflight) that
// failed because a topic was missing.
func (j *Job) revisionCheck() func(context.Context) error {
	var checker restore.Checker
	return func(ctx context.Context) error {
		if err := j.deferred.Retry(ctx); err != nil {
			return err
		}
		return checker.Check(ctx, *j.settings, j.kafka, j.catalog)
	}
}

// afterPreflight returns a function that calls coordinate once the deferred checks have passed. If
// a topic is still missing, the function waits for it. It does not wait if this instance is
// stopping, or if an instance with another revision could run the job meanwhile.
func (j *Job) afterPreflight(node *cluster.Node, coordinate func(context.Context) error) func(context.Context) error {
	alone := func() bool { return !j.shutdown.Requested() && !node.SeesOtherRevision() }
	return func(ctx context.Context) error {
		if err := j.deferred.Await(ctx, j.waitsFor, alone); err != nil {
			return err
		}
		return coordinate(ctx)
	}
}
