package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// weir rebuild first stores a request for the rebuild, which the job reads, and then rolls the
// instances. This file has the steps in between. The request may make the running pipeline pause:
// it then writes no results until the instances have the new pipeline.
//
// With --request-only, a deployment tool calls the command and does the roll itself.

// postponeTimeout limits the call that ends the job's pause after an error. That call needs its own
// limit, because it also runs after Ctrl-C.
const postponeTimeout = time.Minute

// checkRequestOnly refuses the flags that contradict --request-only. A deployment takes exit status
// 0 to mean that the request is stored and that the deployment must do the roll. That would be
// false after a dry run, --cancel or a roll command.
func (c *rebuildCommand) checkRequestOnly() error {
	if c.requestOnly && (c.dryRun || c.cancel || len(c.roll) > 0) {
		return usageError{errors.New("--request-only takes no --dry-run, --cancel or command")}
	}
	return nil
}

// awaitPause waits, at most for --timeout, until the job has paused and written all results that
// are due. It returns at once if the rebuild needs no pause before the roll.
func (c *rebuildCommand) awaitPause(ctx context.Context, r *upgrade.Rebuild) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout,
		fmt.Errorf("the job has not paused after --timeout %v", duration.Format(c.timeout)))
	defer cancel()
	return r.AwaitPause(ctx, c.showProgress)
}

// leaveRoll is the last step with --request-only, which leaves the roll to the deployment tool. It
// waits for the job's pause, so that the tool may start the roll as soon as the command exits.
func (c *rebuildCommand) leaveRoll(ctx context.Context, r *upgrade.Rebuild) error {
	if err := c.awaitPause(ctx, r); err != nil {
		return c.unfinished(ctx, r, err)
	}
	fmt.Fprintf(c.text, "The rebuild of job %s is requested, and begins when the job has revision %s. "+
		"weir status shows its progress.\n", r.Job, r.Revision)
	return nil
}

// unfinished adds the next steps to an error that occurs after the request is stored. No roll
// follows such an error with --request-only, or if the user's roll command has failed. In those
// two cases unfinished also ends the job's pause. Otherwise the job would write no results while it
// waits for a roll that does not come.
func (c *rebuildCommand) unfinished(ctx context.Context, r *upgrade.Rebuild, cause error) error {
	meanwhile := "the job may write no results meanwhile"
	if c.requestOnly || c.rollFailed {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), postponeTimeout)
		defer cancel()
		switch continues, err := r.Postpone(ctx); {
		case err != nil:
			meanwhile = fmt.Sprintf("the job may still be paused (%v)", err)
		case continues:
			meanwhile = "the job continues with its former pipeline, so do not repeat the deployment alone"
		}
	}
	err := fmt.Errorf("%w; %s: the same command resumes the rebuild, and --cancel withdraws it", cause, meanwhile)
	if late, isLate := errors.AsType[*upgrade.NoPauseError](cause); isLate {
		return fmt.Errorf("%w; %s", err, late.LastResort())
	}
	return err
}
