package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/statedir"
	"github.com/weirstream/weir/sidecar/internal/stored"
	"github.com/weirstream/weir/sidecar/internal/storeio"
	"github.com/weirstream/weir/statestore"
)

// Progress is told now and then how far a savepoint is: the operator that is being written, and the entries so far.
type Progress func(operator string, entries int64)

// ErrInFlight means that a savepoint would lose the records that an unaligned checkpoint has stored on their way.
var ErrInFlight = errors.New("the checkpoint has in-flight records, which a savepoint cannot hold: create the savepoint after a graceful " +
	"shutdown (weir stop --savepoint), or set checkpoint.alignment to aligned; with call, the service must also be answering")

// savepointTries bounds how often a savepoint begins again with a newer checkpoint.
const savepointTries = 10

// CreateSavepoint makes a savepoint of the last committed checkpoint, whether the job runs or not: it disturbs the job by nothing. The
// ledger says which checkpoint that is; without transactions it is the newest in the store. Where the checkpoint is collected before it
// could be kept, the next one takes its place.
func CreateSavepoint(ctx context.Context, s settings.Settings, name string, p Progress) (*checkpoint.Saved, error) {
	catalog, err := storeio.Open(ctx, &s)
	if err != nil {
		return nil, err
	}
	if _, err := catalog.SweepSavepoints(ctx, time.Now()); err != nil {
		return nil, fmt.Errorf("removing the files of unfinished savepoints: %w", err)
	}
	for try := 1; ; try++ {
		saved, err := (&export{settings: &s, catalog: catalog, progress: p}).ofLast(ctx, name)
		if !errors.Is(err, checkpoint.ErrNotFound) || try == savepointTries {
			return saved, err
		}
		s.Logger.Debug("a checkpoint was deleted before it could be pinned", "error", err)
	}
}

// LastCommitted returns the manifest of the last committed checkpoint of a job, whether it runs or not; *NothingCommittedError where
// there is none.
func LastCommitted(ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog) (*checkpoint.Manifest, error) {
	ref, err := lastCommitted(ctx, &s, catalog)
	if err != nil {
		return nil, err
	}
	return catalog.Read(ctx, ref.Location, "")
}

// newestPlain returns the newest checkpoint of a list that was taken without a transaction, nil where there is none: it counts as soon as it is stored.
func newestPlain(ctx context.Context, catalog *checkpoint.Catalog, refs []checkpoint.Ref) (*checkpoint.Ref, error) {
	for i, r := range refs {
		m, err := catalog.Read(ctx, r.Location, "")
		var corrupt *checkpoint.CorruptError
		switch {
		case errors.As(err, &corrupt), errors.Is(err, checkpoint.ErrNotFound): // it is damaged, or was collected meanwhile
		case err != nil:
			return nil, err
		case m.Transaction.IsZero():
			return &refs[i], nil
		}
	}
	return nil, nil
}

func lastCommitted(ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog) (checkpoint.Ref, error) {
	refs, err := catalog.List(ctx)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	if len(refs) == 0 {
		return checkpoint.Ref{}, &failure.NothingCommittedError{Job: s.Job, Store: s.Checkpoint.Store.String()}
	}
	plain, err := newestPlain(ctx, catalog, refs)
	if err != nil || plain != nil && *plain == refs[0] { // there is no need to ask Kafka
		return refs[0], err
	}
	t, err := OpenTransactions(ctx, *s)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	defer t.Close()
	w, _, err := t.prepared(ctx)
	if err != nil {
		return checkpoint.Ref{}, fmt.Errorf("read the ledger: %w", err)
	}
	switch {
	case plain != nil && (w == nil || plain.Checkpoint > w.Checkpoint):
		return *plain, nil
	case w == nil:
		return checkpoint.Ref{}, &failure.NothingCommittedError{Job: s.Job, Store: s.Checkpoint.Store.String()}
	}
	if refs, err = catalog.List(ctx); err != nil { // again: the checkpoint may be newer than the first list
		return checkpoint.Ref{}, err
	}
	i := slices.IndexFunc(refs, func(r checkpoint.Ref) bool { return r.Location == w.Manifest.Name })
	if i < 0 {
		return checkpoint.Ref{}, &failure.LostCheckpointError{Job: s.Job, Checkpoint: w.Checkpoint, Location: w.Manifest.Name, Cause: checkpoint.ErrNotFound}
	}
	return refs[i], nil
}

// export makes one savepoint.
type export struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	progress Progress
	scratch  *statedir.Scratch
	pin      *checkpoint.Pin
	writer   *checkpoint.SavepointWriter
}

// ofLast makes the savepoint of the last committed checkpoint. It fails with checkpoint.ErrNotFound where that is collected before it is
// kept, be it between two looks at what there is.
func (e *export) ofLast(ctx context.Context, name string) (*checkpoint.Saved, error) {
	ref, err := lastCommitted(ctx, e.settings, e.catalog)
	if err != nil {
		return nil, err
	}
	return e.savepoint(ctx, name, ref)
}

func (e *export) savepoint(ctx context.Context, name string, ref checkpoint.Ref) (saved *checkpoint.Saved, err error) {
	if e.pin, err = e.catalog.Pin(ctx, ref, time.Now()); err != nil {
		return nil, err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeio.CleanupTimeout)
		defer cancel()
		if e.writer != nil {
			err = errors.Join(err, e.writer.Abandon(ctx))
		}
		if kept := e.pin.Release(ctx); kept != nil {
			e.settings.Logger.Warn("could not unpin the checkpoint; it is kept for a few more minutes", "checkpoint", ref.Checkpoint, "error", kept)
		}
	}()
	m, err := e.catalog.Read(ctx, ref.Location, "")
	if err != nil {
		return nil, err
	}
	if len(m.InFlight) > 0 {
		return nil, fmt.Errorf("checkpoint %d: %w", m.Checkpoint, ErrInFlight)
	}
	digest, err := stored.WitnessOf(m, ref.Location)
	if err != nil {
		return nil, err
	}
	if e.writer, err = e.catalog.WriteSavepoint(ctx, name, e.pin); err != nil {
		return nil, err
	}
	if e.scratch, err = statedir.NewScratch(e.settings); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, e.scratch.Close()) }()
	s := checkpoint.Savepoint{
		Created: time.Now().UTC(), Taken: m.Created, Weir: e.settings.Version, Checkpoint: m.Checkpoint, Manifest: digest.Manifest.Digest,
		Groups: m.Groups, Plan: []byte(m.Plan), Outputs: m.Outputs, Cursors: m.Cursors,
		Positions: slices.SortedFunc(slices.Values(m.Positions), func(a, b record.Position) int {
			return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Partition, b.Partition))
		}),
	}
	if s.States, err = e.states(ctx, stored.Checkpoint{Manifest: m}); err != nil {
		return nil, err
	}
	return e.writer.Publish(ctx, s)
}

// states writes the state of all operators, which may take hours, and keeps the checkpoint meanwhile.
func (e *export) states(ctx context.Context, c stored.Checkpoint) ([]checkpoint.SavedState, error) {
	ctx, stop := e.pin.Keep(ctx)
	defer stop()
	states := []checkpoint.SavedState{}
	for _, operator := range operatorsOf(c.Manifest) {
		state, err := e.operator(ctx, c, operator)
		if lost := context.Cause(ctx); err != nil && errors.Is(lost, checkpoint.ErrPinLost) {
			err = lost // and not what it led to
		}
		if err != nil {
			return nil, fmt.Errorf("state of operator %s: %w", operator, err)
		}
		states = append(states, state)
	}
	return states, nil
}

// operatorsOf are the operators that a checkpoint has state of, sorted.
func operatorsOf(m *checkpoint.Manifest) []string {
	var names []string
	for _, h := range m.States {
		names = append(names, h.Operator)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// savepointFile is the size in bytes from which on a savepoint goes on in another file.
const savepointFile = 256 << 20

// progressEvery is the number of entries after which Progress is told.
const progressEvery = 1 << 14

// part is a file of a savepoint that is being written.
type part struct {
	dump  *statestore.DumpFile
	bytes int64
}

// operator writes the state of one operator.
func (e *export) operator(ctx context.Context, c stored.Checkpoint, operator string) (checkpoint.SavedState, error) {
	state := checkpoint.SavedState{Operator: operator, Format: statestore.DumpFormat, Files: []record.Blob{}}
	var p part
	path := e.scratch.Path("part")
	finish := func() error {
		if p.dump == nil {
			return nil
		}
		if err := p.dump.Close(); err != nil {
			return err
		}
		p = part{}
		blob, err := e.writer.Add(ctx, fmt.Sprintf("%s-%05d.dump", operator, len(state.Files)+1), path)
		state.Files = append(state.Files, blob)
		return errors.Join(err, os.Remove(path))
	}
	err := stored.WalkCheckpoint(c, e.settings, e.catalog)(ctx, operator, e.scratch.Path("in"), func(x statestore.Entry) (err error) {
		if p.bytes >= savepointFile {
			if err := finish(); err != nil {
				return err
			}
		}
		if p.dump == nil {
			if p.dump, err = statestore.CreateDump(path, c.Groups, stored.DumpBlock); err != nil {
				return err
			}
		}
		p.bytes += int64(len(x.Key) + len(x.Value))
		if state.Entries++; state.Entries%progressEvery == 0 {
			e.progress(operator, state.Entries)
		}
		return p.dump.Add(x)
	})
	if err != nil {
		if p.dump != nil {
			_ = p.dump.Close() // it is thrown away
		}
		return state, err
	}
	e.progress(operator, state.Entries)
	return state, errors.Join(finish(), e.scratch.Empty())
}

// SavepointName is the name of a savepoint that nobody has named.
func SavepointName(now time.Time) string {
	return now.UTC().Format("20060102-150405")
}
