package icesink

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	ice "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/iceberg/catalog"
	"github.com/weirstream/weir/internal/remote/iceberg/edit"
	"github.com/weirstream/weir/internal/remote/iceberg/spool"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/record"
)

const (
	// maxTries is how often a commit is tried without a pause, while other programs' commits come
	// first.
	maxTries = 4
	// idleCommit is the time after which offsets are committed without rows. They still advance over
	// transaction markers, and Kafka's retention would eventually delete the stored ones.
	idleCommit = 10 * time.Minute
)

// pending is a commit that has begun.
type pending struct {
	// files are the data files, whose names have the commit number number. That is 0 until they exist.
	files  []ice.DataFile
	number int64
	// hasRejects is true once the refused records are stored.
	hasRejects bool
}

// advance does the commit and the maintenance that are due. The end of ctx ends only the
// maintenance.
func (r *run) advance(ctx, requests context.Context) error {
	if r.moved != nil {
		return r.moved
	}
	now := r.sink.Now()
	isUrgent := r.pending != nil || r.spool != nil && r.spool.IsFull()
	if !isUrgent && (now.Before(r.due) || !r.isAtBoundary(ctx, now)) {
		return nil
	}

	if !r.isEmpty() || r.pending != nil || r.hasAdvanced() && now.Sub(r.committed) >= idleCommit {
		if err := r.commit(requests); err != nil {
			return err
		}
	}
	// Until this has succeeded, no record is taken, and the next Write tries again.
	r.due = time.Time{}
	if err := r.follow(ctx); err != nil {
		return err
	}
	r.due = now.Add(r.sink.Target.CommitInterval)
	// A commit that has taken longer than the interval must still leave time to read.
	if earliest := r.sink.Now().Add(r.sink.Target.CommitInterval / 2); r.due.Before(earliest) {
		r.due = earliest
	}
	return nil
}

// follow takes up what other programs have done to the table, and maintains it. The spool is empty.
func (r *run) follow(ctx context.Context) error {
	s := r.sink
	t, err := r.load(ctx)
	if err != nil {
		return err
	}
	if !t.Offsets.Equal(r.stored) {
		return r.move("the table has other offsets")
	}
	if t.SchemaID != r.format.schemaID || t.SpecID != r.format.specID {
		f, err := s.adopt(ctx, t)
		if err != nil {
			return err
		}
		r.format = f
	}

	if t.Progress.Number > 0 && len(s.Target.Key) == 0 && s.Deliveries != nil && !s.isNoted {
		s.isNoted = s.Deliveries.Add(ctx, record.Position{Topic: s.Topic, TopicID: r.topicID}) == nil
	}
	err = s.maintainer.Step(ctx, t, s.Now())
	if err != nil && ctx.Err() == nil && !errors.Is(err, catalog.ErrConflict) {
		s.warnOfMaintenance(err)
	}
	return nil
}

func (r *run) move(reason string) error {
	r.moved = fmt.Errorf("%w: %s", destination.ErrMoved, reason)
	return r.moved
}

// load returns the table, unless the run cannot go on with it.
func (r *run) load(ctx context.Context) (*table.Table, error) {
	t, err := r.sink.client.Load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNotFound), err == nil && t.UUID != r.tableID:
		return nil, r.move("the table was dropped")
	case err == nil && t.Unknown && !consent.Given(r.sink.AcceptLoss, r.sink.rollbackLoss(t)):
		return nil, r.move("the table was rolled back")
	}
	return t, err
}

// commit makes the taken records part of the table. After an error it continues where it has
// failed.
func (r *run) commit(ctx context.Context) error {
	if r.pending == nil {
		r.pending = &pending{}
	}
	var failed error
	for try := 0; ; try++ {
		t, err := r.load(ctx)
		switch {
		case err != nil:
			return err
		// The reply to an earlier try was lost, or another writer has committed the same records.
		case t.Offsets.Equal(r.next) && !r.next.Equal(r.stored):
			r.finish()
			return nil
		case !t.Offsets.Equal(r.stored):
			return r.move("the table has other offsets")
		case try == maxTries, failed != nil && !errors.Is(failed, catalog.ErrConflict):
			return failed
		}
		if failed = r.try(ctx, t); failed == nil {
			r.finish()
			return nil
		}
	}
}

func (r *run) finish() {
	r.stored, r.durable, r.committed = r.next.Clone(), r.next.Clone(), r.sink.Now()
	r.clear()
}

// try commits on the head of t.
func (r *run) try(ctx context.Context, t *table.Table) (err error) {
	// The sweep may remove files whose number a commit of the maintenance has used up meanwhile.
	if p := r.pending; p.number != t.Progress.Number+1 && !r.isEmpty() {
		staged, err := r.sink.workspace.Run(ctx, t, func(ctx context.Context, e *edit.Edit) error {
			return r.stage(ctx, t, e)
		})
		if err != nil {
			return err
		}
		p.files, p.number = staged.Added, t.Progress.Number+1
	}

	var change table.Change
	if r.sink.workspace.Index != nil && !r.isEmpty() {
		if change, err = r.deleteChanged(ctx, t); err != nil {
			return err
		}
	}
	change.Added = slices.Concat(r.pending.files, change.Added)
	change.Offsets, change.MergesManifests = r.next, r.sink.Target.Maintains
	return t.Commit(ctx, change)
}

// stage writes one data file for each partition in the spool.
func (r *run) stage(ctx context.Context, t *table.Table, e *edit.Edit) error {
	for _, g := range r.spool.Groups() {
		if g.Name == rejectsGroup {
			if err := r.storeRejects(ctx, t, g); err != nil {
				return err
			}
			continue
		}
		values, err := r.format.partitioner.Values([]byte(g.Name))
		if err != nil {
			return err
		}
		p := &table.Partition{SpecID: r.format.specID, Values: values}
		err = e.AddData(ctx, r.format.layout, p, func(add func([]byte) error) error { return r.spool.Each(g, add) })
		if err != nil {
			return err
		}
	}
	return nil
}

// storeRejects precedes the commit, so a crash can leave a record in two files, but never in none.
func (r *run) storeRejects(ctx context.Context, t *table.Table, g *spool.Group) error {
	if r.pending.hasRejects {
		return nil
	}
	f, err := r.sink.workspace.TempFile()
	if err != nil {
		return err
	}
	defer f.Close()
	out := bufio.NewWriter(f)
	err = r.spool.Each(g, func(line []byte) error {
		_, err := out.Write(line)
		return err
	})
	if err := errors.Join(err, out.Flush()); err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		err = t.Storage.Put(ctx, t.NewRejectsLocation(), f, size)
	}
	r.pending.hasRejects = err == nil
	return err
}

// deleteChanged returns the change that deletes the former rows of the spool's keys. It depends on
// the head, so each try computes it again.
func (r *run) deleteChanged(ctx context.Context, t *table.Table) (table.Change, error) {
	contents, err := t.Contents(ctx)
	if err != nil {
		return table.Change{}, err
	}
	isLive := map[string]bool{}
	for _, f := range contents.Data {
		isLive[f.Location] = true
	}
	for _, f := range r.pending.files {
		isLive[f.FilePath()] = true
	}
	r.sink.workspace.Index.Retain(func(location string) bool { return isLive[location] })

	return r.sink.workspace.Run(ctx, t, func(ctx context.Context, e *edit.Edit) error {
		return e.DeleteKeys(ctx, contents, r.spool.Keys())
	})
}
