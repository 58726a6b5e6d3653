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
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/statestore"
)

var errRepairing = errors.New("the job is repairing its outputs, which do not yet match its state; " +
	"take the savepoint when weir status no longer shows the repair")

// Export converts committed checkpoints to savepoints.
type Export struct {
	Settings *settings.Settings
	// From has the checkpoints, and To receives the savepoints. They may be the same.
	From, To *checkpoint.Catalog
	// CacheBytes is the state cache for reading a checkpoint.
	CacheBytes int64
	// Progress may be nil.
	Progress Progress
}

// Run makes a savepoint of a checkpoint. It fails with checkpoint.ErrNotFound if the checkpoint is
// deleted before it is pinned.
func (x Export) Run(ctx context.Context, name string, ref checkpoint.Ref) (saved *checkpoint.Saved, err error) {
	if x.Progress == nil {
		x.Progress = func(string, int64) {}
	}
	e := &export{Export: x}
	defer func() { err = errors.Join(err, e.cleanUp(ctx)) }()
	// A pin in From keeps the checkpoint. A pin in To keeps the new files from being deleted as
	// unreferenced before the savepoint is published.
	for _, catalog := range slices.Compact([]*checkpoint.Catalog{x.From, x.To}) {
		pin, err := catalog.Pin(ctx, ref, time.Now())
		if err != nil {
			return nil, err
		}
		e.pins = append(e.pins, pin)
	}
	return e.savepoint(ctx, name, ref)
}

// export is one run of an Export.
type export struct {
	Export
	// pins are those in From and To. The last one is in To.
	pins    []*checkpoint.Pin
	scratch *statedir.Scratch
	writer  *checkpoint.SavepointWriter
}

// cleanUp removes the temporary files, the files of an unpublished savepoint, and the pins.
func (e *export) cleanUp(ctx context.Context) (err error) {
	if e.scratch != nil {
		err = e.scratch.Close()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeio.CleanupTimeout)
	defer cancel()
	if e.writer != nil {
		err = errors.Join(err, e.writer.Abandon(ctx))
	}
	for _, pin := range e.pins {
		if kept := pin.Release(ctx); kept != nil {
			e.Settings.Logger.Warn("could not unpin the checkpoint; it is kept for a few more minutes", "error", kept)
		}
	}
	return err
}

// savepoint copies the checkpoint at ref, which is pinned already, and publishes the copy under
// name. It refuses a checkpoint from which no job could continue correctly: that of a bounded run
// with event time, which closes all windows at its end, and that of a repair under way.
func (e *export) savepoint(ctx context.Context, name string, ref checkpoint.Ref) (*checkpoint.Saved, error) {
	m, err := e.From.Read(ctx, ref.Location, "")
	if err != nil {
		return nil, err
	}
	if err := bounded.CheckSavepoint(m); err != nil {
		return nil, err
	}
	if m.Repair.In(checkpoint.Replaying, checkpoint.Correcting) {
		return nil, errRepairing
	}
	digest, err := stored.WitnessOf(m, ref.Location)
	if err != nil {
		return nil, err
	}
	if e.writer, err = e.To.WriteSavepoint(ctx, name, e.pins[len(e.pins)-1]); err != nil {
		return nil, err
	}
	if e.scratch, err = statedir.NewScratch(e.Settings); err != nil {
		return nil, err
	}
	s := checkpoint.Savepoint{
		Created: time.Now().UTC(), Taken: m.Created, Weir: e.Settings.Version, Checkpoint: m.Checkpoint,
		Manifest: digest.Manifest.Digest,
		Groups:   m.Groups, Plan: []byte(m.Plan), Outputs: m.Outputs, Cursors: m.Cursors, Damage: m.Damage,
		Marks: m.Marks,
		Positions: slices.SortedFunc(slices.Values(m.Positions), func(a, b record.Position) int {
			return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Partition, b.Partition))
		}),
	}
	// m.Written describes the output topics. A savepoint needs it only if it has the end offsets of
	// upsert topics, because a rollback corrects those topics from these offsets on.
	if m.Written.HasEnds() {
		s.Written = m.Written
	}
	if m.Written != nil {
		s.Appended = m.Written.Appended
	}
	if err := e.addFiles(ctx, stored.Checkpoint{Manifest: m}, &s); err != nil {
		return nil, err
	}
	return e.writer.Publish(ctx, s)
}

// addFiles writes the in-flight records, the files of table sources and the state of all operators,
// and lists them in s. That may take hours, so it renews the pins meanwhile. It stops if a pin is
// lost.
func (e *export) addFiles(ctx context.Context, c stored.Checkpoint, s *checkpoint.Savepoint) error {
	var stops []func()
	defer func() {
		for _, stop := range stops {
			stop()
		}
	}()
	for _, pin := range e.pins {
		kept, stop := pin.Keep(ctx)
		stops = append(stops, stop)
		ctx = kept
	}
	for _, h := range c.InFlight {
		if err := e.copyFile(ctx, &h.Blob, fmt.Sprintf("in-flight-%05d.records", h.Subtask)); err != nil {
			return fmt.Errorf("in-flight records of subtask %d: %w", h.Subtask, err)
		}
		s.InFlight = append(s.InFlight, h)
	}
	for i, t := range c.TableFiles {
		if err := e.copyFile(ctx, &t.Blob, fmt.Sprintf("table-%05d.text", i)); err != nil {
			return fmt.Errorf("file of source %s: %w", t.Source, err)
		}
		s.TableFiles = append(s.TableFiles, t)
	}
	s.States = []checkpoint.SavedState{}
	for _, operator := range operatorsOf(c.Manifest) {
		state, err := e.operator(ctx, c, operator)
		if lost := context.Cause(ctx); err != nil && errors.Is(lost, checkpoint.ErrPinLost) {
			err = lost // report the root cause
		}
		if err != nil {
			return fmt.Errorf("state of operator %s: %w", operator, err)
		}
		s.States = append(s.States, state)
	}
	return nil
}

// copyFile adds a file of the checkpoint to the savepoint, and makes blob name the copy.
func (e *export) copyFile(ctx context.Context, blob *record.Blob, name string) (err error) {
	path := e.scratch.Path("copy")
	if err := e.From.Download(ctx, *blob, path); err != nil {
		return err
	}
	*blob, err = e.writer.Add(ctx, name, path)
	return errors.Join(err, os.Remove(path))
}

// operatorsOf returns the sorted names of the operators that have state in a checkpoint.
func operatorsOf(m *checkpoint.Manifest) []string {
	var names []string
	for _, h := range m.States {
		names = append(names, h.Operator)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// savepointFile is the size in bytes at which a savepoint starts a new file.
const savepointFile = 256 << 20

// progressEvery is the number of entries after which Progress is told.
const progressEvery = 1 << 14

// part is a file of a savepoint that is being written. bytes is the size of its keys and values.
type part struct {
	dump  *statestore.DumpFile
	bytes int64
}

// operator writes the state of one operator. It collects the entries in a local file, and uploads
// that file whenever it has savepointFile bytes.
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
	walk := stored.WalkCheckpointWithin(c, e.Settings, e.From, e.CacheBytes)
	err := walk(ctx, operator, e.scratch.Path("in"), func(x statestore.Entry) (err error) {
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
		state.Entries++
		if state.Entries%progressEvery == 0 {
			e.Progress(operator, state.Entries)
		}
		return p.dump.Add(x)
	})
	if err != nil {
		if p.dump != nil {
			_ = p.dump.Close() // it is thrown away
		}
		return state, err
	}
	e.Progress(operator, state.Entries)
	return state, errors.Join(finish(), e.scratch.Empty())
}
