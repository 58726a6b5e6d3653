package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Stored state can be used as it is unless an edit has changed the format of its entries, or the
// number of key groups differs. Then this file reads each entry, converts it, and uploads a new
// file for each subtask. A transition tells, for one step, which stored state it gets and how to
// convert that.

// migration fits stored state to the key groups and the state layout of a plan.
type migration struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	run      string
	plan     *topology.Plan
	// transitions supply the names of steps for errors.
	transitions []topology.Transition
}

// ofCheckpoint returns the state of the steps in list. State that needs no migration keeps its
// files.
func (m migration) ofCheckpoint(
	ctx context.Context, c stored.Checkpoint, list []topology.Transition,
) (handles []record.StateHandle, err error) {
	m.keepForms(list, c.Holds)
	copies, err := m.lookupCopies(c)
	if err != nil {
		return nil, err
	}
	var conv *converter
	defer func() {
		if conv != nil {
			err = errors.Join(err, conv.scratch.Close())
		}
	}()
	for i := range list {
		t := &list[i]
		if !topology.Restores(t, c.Holds) {
			continue
		}
		// The files can be used as they are if no entry needs converting, the number of key groups
		// is the same, and no per-subtask copy of a lookup's table has to move (see lookupCopies).
		if !topology.Rewrites(t) && c.Groups == m.plan.Groups && !copies.Move(t) {
			handles = append(handles, renamed(c.States, topology.StoredAs(t), t.To)...)
			continue
		}
		if conv == nil {
			conv, err = m.newConverter(stored.CheckpointEntries(c, m.settings, m.catalog))
			if err != nil {
				return nil, err
			}
		}
		m.settings.Logger.Info("migrating the state of an operator", "operator", t.To, "from", c.String())
		migrated, err := conv.operator(ctx, t)
		if err != nil {
			return nil, failure.WrapCheckpoint(err, m.settings.Job, c.Checkpoint, c.String())
		}
		failpoint.Pass(failpoint.OperatorMigrated)
		handles = append(handles, migrated...)
	}
	return handles, nil
}

// lookupCopies returns the rules for the lookups that store their whole table once in each subtask.
// Such copies do not follow key groups, so a rescaled job must write them again.
func (m migration) lookupCopies(from stored.State) (*topology.LookupCopies, error) {
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	return topology.NewLookupCopies(m.plan, before), nil
}

// keepForms makes the plan compute keys in the key form of the restored state. It also records in
// the plan which fields the stored rows lack. If an edit adds a column that nothing reads, those
// rows get null there without the user's consent. A later edit that reads the column must know that
// these nulls are not real values. holds reports whether a stored step may have entries.
func (m migration) keepForms(list []topology.Transition, holds func(step string) bool) {
	m.plan.KeepKeyForms(list)
	for _, note := range graphOf(m.settings, m.plan).KeyFormNotes(list) {
		m.settings.Logger.Info("operator keeps the key form of its state", "operator", note.Operator, "detail", note.Reason)
	}
	m.plan.KeepLacking(list, holds)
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

// converter rewrites the entries of one checkpoint or savepoint into a file for each subtask.
type converter struct {
	migration
	from    stored.Entries
	copies  *topology.LookupCopies
	scratch *statedir.Scratch
	// done counts the entries. reported is when the status last showed that count.
	done     int64
	reported time.Time
}

// newConverter returns a converter whose scratch directory the caller must close.
func (m migration) newConverter(from stored.Entries) (*converter, error) {
	copies, err := m.lookupCopies(from)
	if err != nil {
		return nil, err
	}
	scratch, err := statedir.NewScratch(m.settings)
	if err != nil {
		return nil, err
	}
	return &converter{migration: m, from: from, copies: copies, scratch: scratch}, nil
}

// operators migrates each operator in list that has stored state.
func (c *converter) operators(
	ctx context.Context, list []topology.Transition, holds func(step string) bool,
) ([]record.StateHandle, error) {
	var all []record.StateHandle
	for i := range list {
		if !topology.Restores(&list[i], holds) {
			continue
		}
		handles, err := c.operator(ctx, &list[i])
		if err != nil {
			return nil, err
		}
		all = append(all, handles...)
	}
	return all, nil
}

// operator migrates the state of one operator, and returns the handles for the subtasks.
func (c *converter) operator(ctx context.Context, t *topology.Transition) (handles []record.StateHandle, err error) {
	dumps := make([]*statestore.DumpFile, c.plan.Subtasks)
	defer func() { err = errors.Join(err, c.scratch.Empty()) }()
	file := func(subtask int) string { return c.scratch.Path(fmt.Sprintf("out-%d", subtask)) }
	add := func(e verb.Entry) (err error) {
		subtask := int(c.plan.Owners[e.Group])
		if dumps[subtask] == nil {
			if dumps[subtask], err = statestore.CreateDump(file(subtask), c.plan.Groups, stored.DumpBlock); err != nil {
				return err
			}
		}
		return dumps[subtask].Add(statestore.Entry(e))
	}

	err = c.from.Convert(ctx, t, c.plan.Groups, c.scratch.Path("in"), c.count, c.copies.Place(t, add))
	for subtask, d := range dumps {
		if d == nil {
			continue
		}
		if err = errors.Join(err, d.Close()); err != nil {
			continue
		}
		var blob record.Blob
		name := fmt.Sprintf("taken-over-%d.dump", subtask)
		blob, err = c.catalog.Upload(ctx, fmt.Sprintf("%s/%s/%s", c.run, t.To, name), file(subtask))
		handles = append(handles, d.Handle(t.To, subtask, name, blob))
	}
	if err != nil {
		subject := topology.ScriptNames(graphOf(c.settings, c.plan)).Subject(t.To)
		err = stored.InScript(c.settings, stored.EditOf(c.settings, c.from.State), c.transitions, err)
		return nil, fmt.Errorf("migrating the state of %s from %s: %w", subject, c.from, err)
	}
	return handles, nil
}

// count counts one entry, and updates the progress in the status at most once a second. It reads
// the clock only every 4096 entries.
func (c *converter) count() {
	c.done++
	if c.done%(1<<12) == 0 && time.Since(c.reported) > time.Second {
		c.reported = time.Now()
		c.status.SetState(jobstatus.Recovering,
			fmt.Sprintf("migrating state from %s: %d entries so far", c.from, c.done))
	}
}
