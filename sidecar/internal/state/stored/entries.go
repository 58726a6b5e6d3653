package stored

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file reads the entries of a checkpoint or savepoint and converts them for an edited
// pipeline. It can also do so on trial, to find out beforehand whether a start would refuse a
// value.

// Entries are the stored entries of a checkpoint or a savepoint.
type Entries struct {
	State
	// Groups is the number of key groups, and Taken is when the entries were stored.
	Groups int
	Taken  time.Time
	Walk   Walker
	// catalog has the files if State is a Checkpoint.
	catalog *checkpoint.Catalog
	// overtaken has the in-flight records, which the barrier has overtaken. They are addressed to the
	// steps of the stored pipeline, not to those of the edited one.
	overtaken InFlight
}

// CheckpointEntries returns the entries of a checkpoint.
func CheckpointEntries(c Checkpoint, s *settings.Settings, catalog *checkpoint.Catalog) Entries {
	return Entries{
		State: c, Groups: c.Groups, Taken: c.Created, Walk: WalkCheckpoint(c, s, catalog), catalog: catalog,
		overtaken: c.InFlightRecords(catalog, nil),
	}
}

// SavepointEntries returns the entries of a savepoint.
func SavepointEntries(s Savepoint) Entries {
	overtaken := s.InFlightRecords(nil)
	// InFlight.Check rewrites the list in s to fit the edited pipeline. This copy stays as stored.
	overtaken.Files = slices.Clone(overtaken.Files)
	return Entries{State: s, Groups: s.Groups, Taken: s.Taken, Walk: s.Walk, overtaken: overtaken}
}

// Convert emits the entries with which the operator of t starts in a job with the given number of key
// groups. dir is the prefix of its scratch directories, and no other call may use it. progress is
// called for each entry that is read.
//
// An entry that cannot be converted gives a *failure.StateValueError, unless the cause already
// tells the user what to do. Errors that may quote stored data are wrapped by package redact.
func (e Entries) Convert(
	ctx context.Context, t *topology.Transition, groups int, dir string, progress func(), emit func(verb.Entry) error,
) error {
	var walkErr error
	walks := 0 // each has its own path beside dir, because two may be open at a time
	walk := func(step string, visit func(verb.Entry) error) error {
		walks++
		walkErr = e.walkStep(ctx, step, dir+"-"+strconv.Itoa(walks), func(entry statestore.Entry) error {
			progress()
			return redact.Wrap(visit(verb.Entry(entry)))
		})
		return walkErr
	}

	converter := topology.NewConverter(t, e.Groups, groups, e.Taken, time.Now())
	converter.UseScratch(filepath.Dir(dir))
	err := topology.ConvertAll(t, converter, walk, emit)
	// An error from walk is either redacted already, or comes from the store and quotes no data.
	if walkErr == nil {
		err = redact.Wrap(err)
	}
	if scratch, ok := errors.AsType[*os.PathError](err); ok && errors.As(err, new(*topology.MigrationError)) {
		return scratch // the disk has failed, and not a value
	}
	var advised interface{ OperatorDecides() bool } // such a cause names its own fix
	if value := (*topology.MigrationError)(nil); errors.As(err, &value) && !errors.As(err, &advised) {
		return &failure.StateValueError{Cause: redact.Wrap(value.Cause)}
	}
	return err
}

// walkStep visits the entries of a stored step, if it has any.
func (e Entries) walkStep(ctx context.Context, step, dir string, visit func(statestore.Entry) error) error {
	if !e.Holds(step) {
		return nil
	}
	if err := os.RemoveAll(dir); err != nil { // an earlier attempt may have failed
		return err
	}
	if err := e.Walk(ctx, step, dir, visit); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}

// Obstacle is the error of a trial conversion of one operator.
type Obstacle struct {
	Operator string
	Err      error
	// Refused is true if a start would fail with Err. NeedsStop is true instead if a graceful stop
	// avoids Err. If both are false, the entries could not be read.
	Refused, NeedsStop bool
}

// Try returns the obstacles that a start with the transitions in list would meet. It runs each
// conversion that may refuse an entry. If waiting records must move to another step, it also runs
// the method Forward, which does that. It discards all results, and reads nothing if there is no
// such work. It may run beside the job.
func (e Entries) Try(ctx context.Context, s *settings.Settings, list []topology.Transition) (found []Obstacle) {
	forwarding := slices.IndexFunc(list, func(t topology.Transition) bool { return topology.Forwards(&t) })
	conversions := slices.DeleteFunc(slices.Clone(list), func(t topology.Transition) bool {
		return !t.MayRefuse() || !topology.Restores(&t, e.Holds)
	})
	c, isCheckpoint := e.State.(Checkpoint)
	// A running job deletes its old checkpoints, so pin this one if its files will be read.
	if (len(conversions) > 0 || forwarding >= 0) && isCheckpoint {
		release := tryPin(ctx, e.catalog, c, cmp.Or(s.Logger, slog.Default()))
		defer release()
	}

	for _, t := range conversions {
		if err := e.try(ctx, s, &t); err != nil {
			found = append(found, e.obstacle(s, list, t.To, err))
		}
	}
	if forwarding >= 0 {
		if err := e.tryForward(ctx, s, list); err != nil {
			found = append(found, e.obstacle(s, list, list[forwarding].Name(), err))
		}
	}
	return found
}

// obstacle classifies the error of a trial with the entries of an operator.
func (e Entries) obstacle(s *settings.Settings, list []topology.Transition, operator string, err error) Obstacle {
	_, isCheckpoint := e.State.(Checkpoint)
	needsStop := isCheckpoint && errors.As(err, new(interface{ NeedsGracefulStop() }))
	subject := topology.ComparedNames(s.Graph, list).Subject(operator)
	worded := InScript(s, EditOf(s, e.State), list, err)
	return Obstacle{
		Operator: operator, Err: fmt.Errorf("checking the state of %s in %s: %w", subject, e.State, worded),
		Refused: failure.NeedsIntervention(err) && !needsStop, NeedsStop: needsStop,
	}
}

func (e Entries) try(ctx context.Context, s *settings.Settings, t *topology.Transition) error {
	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return err
	}
	err = e.Convert(ctx, t, e.Groups, scratch.Path("in"), func() {}, func(verb.Entry) error { return nil })
	return errors.Join(err, scratch.Close())
}

// tryPin is like c.Pin, but a failure is only a warning. A pin is written to the store, and Try must
// also work with read-only access.
func tryPin(ctx context.Context, catalog *checkpoint.Catalog, c Checkpoint, log *slog.Logger) (release func()) {
	release, err := c.Pin(ctx, catalog, log)
	if err != nil {
		log.Warn("could not pin the checkpoint; the check of its state fails if a running job deletes it meanwhile",
			"checkpoint", c.Checkpoint, "error", err)
		return func() {}
	}

	return release
}

// Pin keeps a running job from deleting c until release is called. It fails with
// checkpoint.ErrNotFound if the job has deleted c.
func (c Checkpoint) Pin(ctx context.Context, catalog *checkpoint.Catalog, log *slog.Logger) (release func(), _ error) {
	pin, err := pinCheckpoint(ctx, catalog, c)
	if err != nil {
		return nil, err
	}
	_, stop := pin.Keep(ctx)
	return func() {
		stop()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeio.CleanupTimeout)
		defer cancel()
		if err := pin.Release(ctx); err != nil {
			log.Warn("could not release the pin of the checkpoint; its files stay until the pin expires",
				"checkpoint", c.Checkpoint, "error", err)
		}
	}, nil
}

func pinCheckpoint(ctx context.Context, catalog *checkpoint.Catalog, c Checkpoint) (*checkpoint.Pin, error) {
	refs, err := catalog.List(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(refs, func(r checkpoint.Ref) bool { return r.Checkpoint == c.Checkpoint && r.Run == c.Run })
	if i < 0 {
		return nil, fmt.Errorf("checkpoint.store no longer lists %s: %w", c, checkpoint.ErrNotFound)
	}
	return catalog.Pin(ctx, refs[i], time.Now())
}
