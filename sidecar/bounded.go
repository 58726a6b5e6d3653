package sidecar

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
)

// This file ends a bounded run. Once its last results are committed and delivered, the coordinator
// writes a completion record to the checkpoint store. Every instance that finds that record exits,
// also one that is started later.

const (
	// boundPoll is the time between two checks of a bounded run's progress. Once the input is read,
	// it is also the time between two checkpoints, so that the run ends sooner. finishHaste limits
	// how long each phase of the run gets such frequent checkpoints.
	boundPoll   = 250 * time.Millisecond
	finishHaste = 30 * time.Second
	// progressEvery is the time between two log lines about the progress.
	progressEvery = 5 * time.Second
	// completionPoll is the time between two looks of a cluster member for the completion record.
	completionPoll = time.Second
)

// errFinished ends an instance whose bounded run has finished.
var errFinished = errors.New("the bounded run has finished: all results are committed and delivered")

// ParseUntil returns Settings.Until for "end", or for a time in the past.
func ParseUntil(text string) (string, error) { return bounded.Parse(text, time.Now()) }

// Finished reports whether the job is a bounded run that has reached its end. It is valid once Run
// has returned.
func (j *Job) Finished() bool { return j.completion != nil && j.completion.found.Load() }

// checkBound returns errFinished if the bounded run has finished before. It refuses the run if the
// stored checkpoints do not fit its bound, as when they belong to a job that runs without --until.
// It uses only the checkpoint store, so a refused run has not fenced that job.
func (j *Job) checkBound(ctx context.Context) error {
	if j.settings.Until == "" {
		return nil
	}
	if err := bounded.CheckInputs(j.settings); err != nil {
		return err
	}
	j.completion = &completion{settings: j.settings, catalog: j.catalog, revision: j.revision, cancel: func(error) {}}
	if err := j.completion.check(ctx); err != nil {
		return err
	}
	return bounded.CheckStore(ctx, j.settings, j.catalog)
}

// finish returns err, or nil if the bounded run has finished.
func (j *Job) finish(err error) error {
	if !j.Finished() {
		return err
	}
	j.ending = errFinished.Error()
	return nil
}

// completion ends an instance once the checkpoint store has the completion record of its run.
type completion struct {
	settings *Settings
	catalog  *checkpoint.Catalog
	revision string
	// found is true once this instance has read or written the completion record.
	found atomic.Bool
	// cancel ends the function that await runs. It is set before that function starts.
	cancel context.CancelCauseFunc
}

// await calls run, and cancels it when the completion record exists. A cluster member polls the
// store for it, because another instance may write it. c may be nil.
func (c *completion) await(ctx context.Context, run func(context.Context) error) error {
	if c == nil {
		return run(ctx)
	}
	var polling sync.WaitGroup
	defer polling.Wait()
	ctx, c.cancel = context.WithCancelCause(ctx)
	defer c.cancel(nil)
	polling.Go(func() {
		for c.settings.Cluster != nil && sleep.For(ctx, completionPoll) == nil {
			// A RefusedError means that the job has finished with another bound or pipeline. Errors
			// of the store are ignored here, because they also make checkpoints fail, which is reported.
			if err := c.check(ctx); errors.As(err, new(*bounded.RefusedError)) {
				c.cancel(err)
			}
		}
	})
	return run(ctx)
}

// check returns errFinished if the record exists. c may be nil.
func (c *completion) check(ctx context.Context) error {
	if c == nil {
		return nil
	}
	if done, err := bounded.Completed(ctx, c.settings, c.catalog, c.revision); !done {
		return err
	}
	c.end()
	return errFinished
}

// store writes the record, after the final checkpoint is committed.
func (c *completion) store(ctx context.Context) error {
	err := c.catalog.Complete(ctx, checkpoint.Completion{Until: c.settings.Until, Revision: c.revision})
	if err == nil {
		c.end()
	}
	return err
}

func (c *completion) end() {
	c.found.Store(true)
	c.cancel(errFinished)
}

// watchBound leads a bounded run to its end, and logs its progress. Once all input is read, it
// tells the workers to flush their results to the destinations. No further record will cause a
// checkpoint, so it requests checkpoints for a while. When the run is complete, it drains the
// attempt.
func (a *attempt) watchBound(ctx context.Context) error {
	var before bounded.Progress
	var logged, phaseBegan time.Time
	for a.bound != nil && sleep.For(ctx, boundPoll) == nil {
		now := a.bound.Progress()
		if now.Phase != before.Phase {
			phaseBegan, logged = time.Now(), time.Time{}
		}
		if time.Since(logged) >= progressEvery {
			a.settings.Logger.Info("bounded run: "+now.String(), "until", now.Until)
			logged = time.Now()
		}
		switch {
		case now.Complete:
			a.status.NoteDrain(a.Number, "the bounded run has reached its end")
			a.drain()
			return nil
		// All input is read, and the run has entered another phase (reading, closing or delivering),
		// or must now flush the results up to a later checkpoint. The workers have to be told.
		case now.Remaining == 0 && (now.Phase != before.Phase || now.Flush > before.Flush):
			for _, w := range a.team.Workers {
				w.Flush(now.Flush)
			}
		case now.Remaining == 0 && time.Since(phaseBegan) < finishHaste:
			if err := a.coordinator.Report(ctx, worker.CheckpointRequest(a.Number)); err != nil {
				return err
			}
		}
		before = now
	}
	return nil
}
