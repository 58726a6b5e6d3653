package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
	"github.com/weirstream/weir/txsink"
)

// takeover migrates stored state to the attempt's key groups and the pipeline's state layout. It
// writes files that the subtasks restore, which belong to the attempt's run. If the attempt ends
// before its first checkpoint, the next attempt repeats the migration.
type takeover struct {
	attempt *attempt
	scratch *statedir.Scratch
	from    stored.Entries
	done    int64
	told    time.Time
}

// collectOrphans deletes the files of attempts that failed before their first checkpoint. Each may
// have left a full copy of the state. Nothing else deletes them until this attempt has a
// checkpoint, and the store may have no space for one. Without transactions it does nothing,
// because the earlier attempts might still be running.
func (a *attempt) collectOrphans(ctx context.Context) {
	if !a.failedBefore || !a.Settings.ExactlyOnce() {
		return
	}
	alone := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
		defer cancel()
		taken, _, err := a.txns.TakenOver(ctx)
		if err == nil && taken != txsink.TookNone {
			err = errors.New("another instance is taking over the job")
		}
		return err
	}
	if err := a.Catalog.CollectOrphans(ctx, a.point.Run, a.point.Base.Manifest.Name, alone); err != nil {
		a.Settings.Logger.Warn("could not delete the files of earlier attempts from the checkpoint store", "error", err)
	}
}

// operator migrates the state of one operator, and returns the handles for the subtasks.
func (o *takeover) operator(ctx context.Context, t *topology.Transition) (handles []record.StateHandle, err error) {
	dumps := make([]*statestore.DumpFile, o.attempt.plan.Subtasks)
	defer func() { err = errors.Join(err, o.scratch.Empty()) }()
	file := func(subtask int) string { return o.scratch.Path(fmt.Sprintf("out-%d", subtask)) }
	add := func(e verb.Entry) (err error) {
		subtask := int(o.attempt.plan.Owners[e.Group])
		if dumps[subtask] == nil {
			if dumps[subtask], err = statestore.CreateDump(file(subtask), o.attempt.plan.Groups, stored.DumpBlock); err != nil {
				return err
			}
		}
		return dumps[subtask].Add(statestore.Entry(e))
	}

	err = o.from.Convert(ctx, t, o.attempt.plan.Groups, o.scratch.Path("in"), o.tell, add)
	for subtask, d := range dumps {
		if d == nil {
			continue
		}
		if err = errors.Join(err, d.Close()); err != nil {
			continue
		}
		var blob record.Blob
		name := fmt.Sprintf("taken-over-%d.dump", subtask)
		blob, err = o.attempt.Catalog.Upload(ctx, fmt.Sprintf("%s/%s/%s", o.attempt.point.Run, t.To, name), file(subtask))
		handles = append(handles, d.Handle(t.To, subtask, name, blob))
	}
	if err != nil {
		subject := topology.ScriptNames(o.attempt.graph()).Subject(t.To)
		return nil, fmt.Errorf("migrating the state of %s from %s: %w", subject, o.from, o.attempt.inScript(err))
	}
	return handles, nil
}

// tell counts one entry, and updates the progress in the status at most once a second.
func (o *takeover) tell() {
	o.done++
	if o.done%(1<<12) == 0 && time.Since(o.told) > time.Second {
		o.told = time.Now()
		o.attempt.Status.SetState(jobstatus.Recovering,
			fmt.Sprintf("migrating state from %s: %d entries so far", o.from, o.done))
	}
}

// migrateState returns the state of one of this job's checkpoints, migrated to the current
// pipeline.
func (a *attempt) migrateState(
	ctx context.Context, c stored.Checkpoint, list []topology.Transition,
) ([]record.StateHandle, error) {
	if a.mergesKeptState(c.Manifest) {
		return a.mergeKeptState(ctx, c)
	}
	return a.migrateSteps(ctx, c, list)
}

// migrateSteps returns the state of the steps in list. State that needs no migration keeps its
// files.
func (a *attempt) migrateSteps(
	ctx context.Context, c stored.Checkpoint, list []topology.Transition,
) (handles []record.StateHandle, err error) {
	a.keepKeyForms(list)
	a.plan.KeepLacking(list, c.Holds)
	var o *takeover
	defer func() {
		if o != nil {
			err = errors.Join(err, o.scratch.Close())
		}
	}()
	for i := range list {
		t := &list[i]
		if !topology.Restores(t, c.Holds) {
			continue
		}
		if !t.Rewrites() && c.Groups == a.plan.Groups {
			handles = append(handles, renamed(c.States, topology.StoredAs(t), t.To)...)
			continue
		}
		if o == nil {
			s, err := statedir.NewScratch(a.Settings)
			if err != nil {
				return nil, err
			}
			o = &takeover{attempt: a, scratch: s, from: stored.CheckpointEntries(c, a.Settings, a.Catalog)}
		}
		a.Settings.Logger.Info("migrating the state of an operator", "operator", t.To, "from", c.String())
		migrated, err := o.operator(ctx, t)
		if err != nil {
			return nil, failure.WrapCheckpoint(err, a.Settings.Job, c.Checkpoint, c.String())
		}
		failpoint.Pass(failpoint.OperatorMigrated)
		handles = append(handles, migrated...)
	}
	return handles, nil
}

// keepKeyForms makes the attempt's plan compute keys as the restored state has them.
func (a *attempt) keepKeyForms(list []topology.Transition) {
	a.plan.KeepKeyForms(list)
	for _, note := range a.graph().KeyFormNotes(list) {
		a.Settings.Logger.Info("operator keeps the key form of its state", "operator", note.Operator, "detail", note.Reason)
	}
}

// renamed returns the handles of an operator under its new name.
func renamed(all []record.StateHandle, from, to string) (handles []record.StateHandle) {
	for _, h := range all {
		if h.Operator == from {
			h.Operator = to
			handles = append(handles, h)
		}
	}
	return handles
}

func (a *attempt) inScript(err error) error {
	return stored.InScript(a.Settings, a.point.Transitions, err)
}
