package follow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// An instance that restarts on the same disk need not load its views. This file decides when a
// replica leaves a copy of its index there, and whether a later one may begin with that copy; see
// Kept copies in doc.go. Package index makes the copy, and verifies that it is whole.

const (
	// DefaultCopyRest is the value of Copies.Rest that a job uses.
	DefaultCopyRest = 30 * time.Second
	// A running view replaces its copy only after Copies.Slack divided by renewShare further records.
	renewShare = 10
	// keepTimeout limits how long a copy waits for its flush.
	keepTimeout = 5 * time.Second
)

// Copies configures the kept copies of declared views. The zero value turns them off.
type Copies struct {
	// Dir has a directory for each copy.
	Dir string
	// A topic of at most Slack records loads quickly, so its view keeps no copy.
	Slack int64
	// Rest is the least time between two copies of a running view.
	Rest time.Duration
}

// RemoveOthers removes the copies that belong to none of the declared views. Whatever cannot be
// removed stays until the next call.
func (c Copies) RemoveOthers(views []viewdef.View) {
	entries, _ := os.ReadDir(c.Dir) // usually there is no such directory
	for _, e := range entries {
		if !slices.ContainsFunc(views, func(v viewdef.View) bool { return v.Declared && snapshotName(&v) == e.Name() }) {
			_ = os.RemoveAll(filepath.Join(c.Dir, e.Name()))
		}
	}
}

// copyError makes a load begin again without the kept copy.
type copyError struct{ error }

// copyNote describes the rows of a kept copy.
type copyNote struct {
	snapshots.Header
	// Indexes is the result of indexesOf.
	Indexes string `json:"indexes"`
	// Swept is the horizon before which the copy has no rows.
	Swept int64 `json:"swept"`
}

// indexesOf returns the definition of a view's secondary indexes, which snapshotScope leaves out.
func indexesOf(def *viewdef.View) string { return fmt.Sprintf("%q", def.Indexes) }

// keeper is what a follower knows of its kept copy.
type keeper struct {
	Copies
	def *viewdef.View
	// path is the directory of the copy, or "" if the view keeps none.
	path string
	// inherited is true as long as path may have a usable copy from an earlier process.
	inherited bool
	// cut is the last published one.
	cut commits.Cut
	// position is that of the copy, or 0. tried is the time of the last try to replace it, and
	// failed is true if that has failed.
	position int64
	tried    time.Time
	failed   bool
}

func newKeeper(c Copies, def *viewdef.View) keeper {
	if c.Dir == "" || !def.Declared {
		return keeper{}
	}
	return keeper{Copies: c, def: def, path: filepath.Join(c.Dir, snapshotName(def)), inherited: true}
}

// remove deletes the copy. If that fails, a later process finds that the copy is of no use.
func (k *keeper) remove() {
	k.inherited, k.position, k.tried = false, 0, time.Time{}
	_ = os.RemoveAll(k.path) // an empty path removes nothing
}

// keepIfDue replaces the copy if the replica is well ahead of it. That limits the records which
// the start after a crash must apply, and frees the tables that only the former copy still has.
func (f *follower) keepIfDue(ctx context.Context) {
	if time.Since(f.keeper.tried) >= f.keeper.Rest {
		f.keep(ctx, f.keeper.Slack/renewShare)
	}
}

// keepAtStop brings the copy up to date, although ctx has ended.
func (f *follower) keepAtStop(ctx context.Context) { f.keep(context.WithoutCancel(ctx), 0) }

// keep replaces the copy if the replica is more than the given number of offsets ahead of it. The
// replica must be published, and have all rows that follow from the records below its offsets.
func (f *follower) keep(ctx context.Context, ahead int64) {
	k, r := &f.keeper, f.replica
	if k.path == "" || r == nil || r.log == nil || r.position() <= max(k.Slack, k.position+ahead) {
		return
	}
	note := copyNote{Header: r.header(k.cut.Checkpoint), Indexes: indexesOf(k.def), Swept: r.expiry.swept}
	note.Scope = snapshotScope(k.def, k.cut)
	if note.Scope == "" || r.torn || r.hasMalformed() || r.lacksTrimmed(*f.retention.Load()) {
		return
	}

	limited, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	text, _ := json.Marshal(note) // the type always marshals
	err := r.index.Keep(limited, k.path, text)
	if err == nil {
		k.position = r.position()
	} else if !k.failed && ctx.Err() == nil {
		f.Logger.Warn("a view cannot keep its copy in state.dir, so a restart will load it again", "error", err)
	}
	k.tried, k.failed = time.Now(), err != nil
}

// reopen gives a new replica the rows of the copy that an earlier process has left, if there is one.
// A failure is a copyError if the copy is of no use. After any other, as in an outage of Kafka, the
// next replica tries the copy again.
func (f *follower) reopen(ctx context.Context, cut commits.Cut) error {
	if !f.keeper.inherited {
		return nil
	}
	kept, err := index.ReadKept(f.keeper.path)
	if errors.Is(err, os.ErrNotExist) {
		f.keeper.remove() // a crash may have left some tables
		return nil
	}
	if err != nil {
		return copyError{err}
	}

	err = f.resumeCopy(ctx, kept.Note(), cut)
	if err == nil {
		err = f.openCopy(ctx, kept)
	}
	if err != nil && !errors.As(err, new(copyError)) {
		f.closeReplica()
	}
	return err
}

// resumeCopy gives the replica the offsets of a copy. It fails unless the copy belongs to this view
// and this topic, and reading on from it is right and no slower than a load.
func (f *follower) resumeCopy(ctx context.Context, text []byte, cut commits.Cut) error {
	r := f.replica
	var note copyNote
	if err := json.Unmarshal(text, &note); err != nil {
		return copyError{err}
	}
	if note.Scope == "" || note.Scope != snapshotScope(f.keeper.def, cut) || note.Indexes != indexesOf(f.keeper.def) {
		return copyError{errors.New("it was made for another topic, ledger or definition of the view")}
	}
	// The offsets alone may not show that, and a later checkpoint can have a later horizon.
	if note.Checkpoint > cut.Checkpoint {
		return copyError{errors.New("it is newer than the job's last checkpoint")}
	}
	if err := r.resume(note.Header, cut); err != nil {
		return copyError{err}
	}
	r.expiry.swept = note.Swept

	// Thanks to snapshots, a load reads at most twice the rows, plus Slack records.
	backlog, load := cut.Position()-r.position(), min(2*note.Rows+f.keeper.Slack, cut.Position())
	if backlog*applyCost > load && r.replaceable(ctx) {
		return copyError{fmt.Errorf("it is %d offsets behind, so a load is faster", backlog)}
	}
	err := r.checkAnchors(ctx)
	if errors.Is(err, errAnchorReplaced) || errors.Is(err, errAnchorRemoved) {
		return copyError{err}
	}
	return err
}

// openCopy replaces the replica's empty index by one with the rows of the copy.
func (f *follower) openCopy(ctx context.Context, kept *index.Kept) error {
	o, err := f.indexOptions()
	if err != nil {
		return err
	}
	reopened, err := index.Reopen(ctx, o, kept)
	if err != nil {
		return copyError{err}
	}

	r := f.replica
	r.index.Close()
	r.index, r.indexed, r.reopened = reopened, true, true
	f.keeper.position, f.keeper.tried = r.position(), time.Now()
	return nil
}
