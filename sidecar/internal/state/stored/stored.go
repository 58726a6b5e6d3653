package stored

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// State is the keyed state of a checkpoint or a savepoint.
type State interface {
	// String names the checkpoint or savepoint in messages.
	String() string
	// Blueprint returns the job graph that wrote the state.
	Blueprint() []byte
	// Holds reports whether the operator may have entries.
	Holds(operator string) bool
	// Offsets returns the positions of the sources.
	Offsets() []record.Position
}

// IsOutdated reports whether the blueprint of s has an earlier format than topology.PlanVersion.
// The binary that wrote s cannot read the checkpoints of this binary.
func IsOutdated(s State) bool {
	version, err := topology.PlanVersionOf(s.Blueprint())
	return err == nil && version < topology.PlanVersion
}

// Checkpoint is a committed checkpoint of this job.
type Checkpoint struct{ *checkpoint.Manifest }

// String implements State.
func (c Checkpoint) String() string { return fmt.Sprintf("checkpoint %d", c.Checkpoint) }

// Blueprint implements State.
func (c Checkpoint) Blueprint() []byte { return []byte(c.Plan) }

// Holds implements State. The key groups of a state handle do not prove that it has entries,
// because it also lists those that were only read. So the handle must have files or inline data
// too.
func (c Checkpoint) Holds(operator string) bool {
	return slices.ContainsFunc(c.States, func(h record.StateHandle) bool {
		hasContent := len(h.Blobs) > 0 || len(h.Inline) > 0
		return h.Operator == operator && len(h.KeyGroups) > 0 && hasContent
	})
}

// Offsets implements State.
func (c Checkpoint) Offsets() []record.Position { return c.Positions }

// Walker visits the stored entries of one operator. dir is a path that only this call uses.
type Walker func(ctx context.Context, operator, dir string, visit func(statestore.Entry) error) error

// WalkCache is the cache size for reading a checkpoint's state, usually in a process that runs
// beside the job.
const WalkCache = 64 << 20

// WalkCheckpoint returns the Walker of a checkpoint.
func WalkCheckpoint(c Checkpoint, s *settings.Settings, files storeio.Files) Walker {
	return WalkCheckpointWithin(c, s, files, WalkCache)
}

// WalkCheckpointWithin returns a Walker over the entries of a checkpoint, with a state cache of the
// given size.
func WalkCheckpointWithin(c Checkpoint, s *settings.Settings, files storeio.Files, cacheBytes int64) Walker {
	return func(ctx context.Context, operator, dir string, visit func(statestore.Entry) error) error {
		o := statestore.Options{
			Dir: dir, CacheBytes: cacheBytes, Groups: c.Groups, Operator: operator, Run: "walk", Log: s.Logger,
		}
		return statestore.Walk(ctx, o, c.States, files, visit)
	}
}

// DumpBlock is the block size of state dumps, the files of plain entries from which savepoints are
// made (statestore.DumpFile). It bounds the memory for each dump being written.
const DumpBlock = 64 << 10

// FindSavepoint reads a savepoint by its name, JOB/NAME, or the path of its directory, which begins
// with a slash or a dot.
func FindSavepoint(ctx context.Context, catalog *checkpoint.Catalog, name string) (saved *checkpoint.Saved, err error) {
	path := strings.TrimPrefix(name, "file://")
	job, short, other := strings.Cut(name, "/")
	switch {
	case strings.HasPrefix(path, "/") || strings.HasPrefix(path, "."):
		saved, err = checkpoint.ReadSavepointFolder(ctx, path)
	case other:
		if catalog, err = catalog.Of(job); err == nil {
			saved, err = catalog.Savepoint(ctx, short)
		}
	default:
		saved, err = catalog.Savepoint(ctx, name)
	}
	if err != nil {
		return nil, failure.WrapSavepoint(name, err)
	}
	return saved, nil
}

// Savepoint is a savepoint of this job or of another.
type Savepoint struct{ *checkpoint.Saved }

// String implements State.
func (s Savepoint) String() string { return "savepoint " + s.Name }

// Blueprint implements State.
func (s Savepoint) Blueprint() []byte { return s.Plan }

// Holds implements State.
func (s Savepoint) Holds(operator string) bool { return s.state(operator).Entries > 0 }

// Offsets implements State.
func (s Savepoint) Offsets() []record.Position { return s.Positions }

func (s Savepoint) state(operator string) checkpoint.SavedState {
	for _, st := range s.States {
		if st.Operator == operator {
			return st
		}
	}
	return checkpoint.SavedState{}
}

// Walk is the Walker of the savepoint. It downloads one file at a time, and uses dir as the path of
// that file.
func (s Savepoint) Walk(ctx context.Context, operator, dir string, visit func(statestore.Entry) error) error {
	st := s.state(operator)
	if st.Format != statestore.DumpFormat {
		return fmt.Errorf("files of format %d: %w", st.Format, statestore.ErrFormat)
	}
	for _, file := range st.Files {
		if err := s.Download(ctx, file, dir); err != nil {
			return err
		}
		if err := errors.Join(statestore.ReadDump(ctx, dir, s.Groups, visit), os.Remove(dir)); err != nil {
			return err
		}
	}
	return nil
}
