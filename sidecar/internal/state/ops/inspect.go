package ops

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/view"
)

// StateOf selects the state to inspect: a savepoint by name (see stored.FindSavepoint), or a
// checkpoint by number. The zero value selects the last committed checkpoint.
type StateOf struct {
	Savepoint  string
	Checkpoint record.CheckpointID
}

// LookInto calls use with the state of a savepoint or of a checkpoint. A checkpoint is pinned
// during the call. The brokers are contacted only to find the last committed checkpoint. If the job
// deletes that checkpoint before the pin protects it, LookInto starts over with a newer one, so use
// may be called more than once.
func LookInto(
	ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog, of StateOf,
	use func(context.Context, *view.View) error,
) error {
	if of.Savepoint != "" {
		saved, err := OpenSavepoint(ctx, s, catalog, of.Savepoint)
		if err != nil {
			return err
		}
		v, err := view.OfSavepoint(saved, s.Graph)
		if err != nil {
			return err
		}
		return failure.WrapSavepoint(of.Savepoint, use(ctx, v))
	}
	i := &inspector{settings: &s, catalog: catalog}
	if of.Checkpoint == 0 {
		return i.inspectLast(ctx, func() (checkpoint.Ref, error) { return lastCommitted(ctx, &s, catalog) }, use)
	}
	refs, err := catalog.List(ctx)
	if err != nil {
		return err
	}
	// Several attempts may have stored a checkpoint with the same number. refs has the newest
	// first, and that one is used.
	for _, ref := range refs {
		if ref.Checkpoint == of.Checkpoint {
			return i.inspect(ctx, ref, use)
		}
	}
	return &failure.NoSuchCheckpointError{Job: s.Job, Checkpoint: of.Checkpoint}
}

// inspector reads the checkpoints of a job.
type inspector struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
}

// inspectTries limits how often an inspection restarts with a newer checkpoint.
const inspectTries = 10

// inspectLast calls the function committed to find the last committed checkpoint, and inspects it.
// If the job has deleted that checkpoint meanwhile, it starts over.
func (i *inspector) inspectLast(
	ctx context.Context, committed func() (checkpoint.Ref, error), use func(context.Context, *view.View) error,
) error {
	for try := 1; ; try++ {
		ref, err := committed()
		if err == nil {
			err = i.inspect(ctx, ref, use)
		}
		if !errors.Is(err, checkpoint.ErrNotFound) || try == inspectTries {
			return err
		}
		i.settings.Logger.Debug("a checkpoint was deleted before it could be read", "error", err)
	}
}

// inspect pins a checkpoint while use reads it. If the pin cannot be written, as in a read-only
// store, it continues without one.
func (i *inspector) inspect(
	ctx context.Context, ref checkpoint.Ref, use func(context.Context, *view.View) error,
) error {
	if pin, err := i.catalog.Pin(ctx, ref, time.Now()); err == nil {
		defer i.release(ctx, pin)
		kept, stop := pin.Keep(ctx)
		defer stop()
		ctx = kept
	} else if ctx.Err() == nil {
		i.settings.Logger.Debug("could not pin the checkpoint; it may be deleted while it is read",
			"checkpoint", ref.Checkpoint, "error", err)
	}
	m, err := i.catalog.Read(ctx, ref.Location, "")
	if err != nil {
		return err
	}
	v, err := view.OfCheckpoint(m, i.catalog, i.settings.Graph, i.settings.Logger)
	if err != nil {
		return err
	}
	err = use(ctx, v)
	if lost := context.Cause(ctx); err != nil && errors.Is(lost, checkpoint.ErrPinLost) {
		return lost // report the root cause
	}
	return err
}

func (i *inspector) release(ctx context.Context, pin *checkpoint.Pin) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeio.CleanupTimeout)
	defer cancel()
	if err := pin.Release(ctx); err != nil {
		i.settings.Logger.Warn("could not unpin the checkpoint; it is kept for a few more minutes", "error", err)
	}
}

// DumpState calls visit for each key of the given operators in v. It works in a scratch directory.
func DumpState(
	ctx context.Context, s settings.Settings, v *view.View, operators []string, visit func(*view.Row) error,
) (err error) {
	if err := v.Check(operators...); err != nil {
		return err
	}
	work, err := statedir.NewScratch(&s)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, work.Close()) }()
	for _, operator := range operators {
		if err := v.Dump(ctx, operator, work.Path("in"), visit); err != nil {
			return err
		}
	}
	return nil
}
