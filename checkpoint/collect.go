package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
)

// This file is the garbage collection of the store. Collect lists the job's files once, chooses the
// manifests to keep, removes the others, and then removes the blobs that no kept manifest needs.

// Retention describes the checkpoints that Collect must keep.
type Retention struct {
	// Keep is the number of most recent committed checkpoints to retain, at least 1.
	Keep int
	// Committed is the newest checkpoint that is known to be committed. Everything after it stays.
	Committed record.CheckpointID
	// Run is the run of the caller, which may have uploaded files that no manifest refers to yet.
	Run string
	// Former is the location of an older manifest that stays too, or "". A repair still needs that
	// manifest; see Repair.KeptState.
	Former string
}

// Collected counts what Collect removed.
type Collected struct {
	Manifests, Blobs int
	// Newer is a run that has stored a checkpoint and is newer than the caller's, or "". Runs with
	// the same attempt number are ordered by name; see CompareRuns.
	Newer string
}

// abandoned is the age at which a temporary file is assumed to belong to a dead writer. A writer
// that is still alive then fails and retries.
const abandoned = 24 * time.Hour

// sweepAfter is the interval between sweeps for abandoned files.
const sweepAfter = time.Hour

// Collect removes checkpoints beyond the retention, and unreferenced files. It can be interrupted
// safely: manifests are removed before their files, and the next call removes leftovers. A
// collector that was superseded without knowing it does no harm; see the package comment.
func (c *Catalog) Collect(ctx context.Context, r Retention, now time.Time) (Collected, error) {
	attempt, ok := RunAttempt(r.Run)
	if r.Keep < 1 || r.Committed < 1 || !ok {
		return Collected{}, fmt.Errorf("cannot collect checkpoints: keep %d, committed %d, run %q",
			r.Keep, r.Committed, r.Run)
	}
	names, err := c.store.List(ctx, c.job)
	if err != nil {
		return Collected{}, fmt.Errorf("listing the checkpoints of %s: %w", c.job, err)
	}
	k := &collection{
		catalog: c, attempt: attempt, pins: c.pinsAmong(names, now), saved: c.unwrittenAmong(names),
		needed: map[string]bool{}, freed: c.yetToRemove(),
		before: c.readBefore(), written: c.takeWritten(), read: filesByManifest{},
	}
	if err := k.choose(ctx, c.refs(names), r); err != nil {
		return Collected{}, err
	}
	k.current = k.done.Newer == ""
	c.noteRead(k.read)
	c.noteFreed(k.freed)
	if err := k.removeManifests(ctx); err != nil {
		return k.done, err
	}
	failpoint.Pass(failpoint.ManifestsRemoved)
	if err := k.removeBlobs(ctx, names); err != nil {
		return k.done, err
	}
	c.noteFreed(nil)
	err = k.removePins(ctx)
	if c.sweeps(now) {
		err = errors.Join(err, c.store.Sweep(ctx, c.job, now.Add(-abandoned)), c.removeOldViewFiles(ctx, names, now))
	}
	return k.done, err
}

// CollectOrphans removes the unreferenced files of attempts before that of run, such as attempts
// that kept failing before their first checkpoint. Those attempts must have ended, and must be
// unable to commit a checkpoint that has no manifest yet.
//
// last is the location of the newest relevant manifest, or "". If the listing lacks it, the listing
// is incomplete and nothing is removed.
//
// The callback alone must return an error if another instance has taken the job over, and nothing
// is removed then either. It is called after the listing, so the files of an instance that takes
// over later are not in the listing.
func (c *Catalog) CollectOrphans(ctx context.Context, run, last string, alone func(context.Context) error) error {
	attempt, ok := RunAttempt(run)
	if !ok {
		return fmt.Errorf("cannot collect files of attempts before run %q", run)
	}
	names, err := c.store.List(ctx, c.job)
	if err != nil {
		return fmt.Errorf("listing the checkpoints of %s: %w", c.job, err)
	}
	if last != "" && !slices.Contains(names, last) {
		return fmt.Errorf("nothing is collected: manifest %s is not listed", last)
	}
	if err := alone(ctx); err != nil {
		return err
	}
	k := &collection{catalog: c, attempt: attempt, needed: map[string]bool{}}
	for ref, listed := range k.fileLists(ctx, c.refs(names)) {
		files, err := listed.files, listed.err
		// A damaged manifest cannot be restored, so it protects no files. But if it is the one in
		// last, or if a manifest fails for another reason, the needed files are unknown and nothing
		// is removed.
		if corrupt := (*CorruptError)(nil); err != nil && (ref.Location == last || !errors.As(err, &corrupt)) {
			return err
		}
		mark(k.needed, files)
	}
	return k.removeBlobs(ctx, names)
}

// filesByManifest has the names of the files that manifests refer to, by location.
type filesByManifest map[string][]string

func (c *Catalog) readBefore() filesByManifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.read
}

func (c *Catalog) noteRead(files filesByManifest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.read = files
}

// mostWritten limits the cache of written manifests between collections. Collect reads the others
// from the store.
const mostWritten = 32

func (c *Catalog) noteWritten(location string, m *Manifest) {
	files := fileNames(m)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.written == nil || len(c.mu.written) == mostWritten {
		c.mu.written = filesByManifest{}
	}
	c.mu.written[location] = files
}

func (c *Catalog) takeWritten() (files filesByManifest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	files, c.mu.written = c.mu.written, nil
	return files
}

// yetToRemove returns the files of removed manifests that an interrupted Collect has not deleted.
// noteFreed keeps them in memory, because a later Collect could not otherwise tell them from the
// files of a checkpoint in progress.
func (c *Catalog) yetToRemove() map[string]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	freed := map[string]bool{}
	maps.Copy(freed, c.mu.freed)
	return freed
}

func (c *Catalog) noteFreed(files map[string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.freed = files
}

// sweeps reports whether a sweep is due, and if so records it. Sweeps are rare because they remove
// only day-old files, and listing may cost money.
func (c *Catalog) sweeps(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := now.Sub(c.mu.swept) >= sweepAfter
	if due {
		c.mu.swept = now
	}
	return due
}

// LastSweep returns the time that was given to the last call of Collect that also looked for
// abandoned uploads. Collect does that once an hour.
func (c *Catalog) LastSweep() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.swept
}

// collection is one run of Collect.
type collection struct {
	catalog *Catalog
	attempt record.Attempt
	pins    pins            // the pins of the current readers
	saved   []string        // the automatic savepoints that need their checkpoints
	remove  []string        // locations of the manifests to remove, oldest first
	needed  map[string]bool // files that a manifest which stays refers to
	freed   map[string]bool // files that a removed manifest refers to
	before  filesByManifest // the cache of the previous collection; read-only
	written filesByManifest // the manifests written by this catalog after that collection
	read    filesByManifest // the cache of the retained manifests, for the next collection
	done    Collected
	// current is true if no newer run than the caller's has stored a checkpoint. Only then may the
	// files of a head start be removed, because a newer run might be using them.
	current bool
}

// choose decides which manifests are retained, and fills k.remove, k.freed and k.needed. A damaged
// manifest does not count toward Keep, so that Keep usable checkpoints remain.
func (k *collection) choose(ctx context.Context, refs []Ref, r Retention) error {
	if !slices.ContainsFunc(refs, func(ref Ref) bool { return ref.Checkpoint == r.Committed }) {
		return fmt.Errorf("nothing is collected: the manifest of committed checkpoint %d is not listed", r.Committed)
	}
	// kept counts the retained checkpoints up to r.Committed, and last is the oldest of them so
	// far.
	kept, last := 0, record.CheckpointID(0)
	for ref, listed := range k.fileLists(ctx, refs) { // newest first
		newer := CompareRuns(ref.Run, r.Run) > 0
		if newer {
			k.done.Newer = ref.Run
		}
		// A manifest is removed once Keep checkpoints are retained, with these exceptions:
		//   - It belongs to a newer run, or to a checkpoint that may still be committed.
		//   - It has the number of the last retained checkpoint. Several runs can store one number,
		//     and the collector does not know whose manifest was committed.
		//   - A reader, an automatic savepoint or a repair needs it.
		old := !newer && ref.Checkpoint <= r.Committed && kept >= r.Keep && ref.Checkpoint != last &&
			!k.isHeld(ref) && ref.Location != r.Former
		if old {
			k.remove = append(k.remove, ref.Location)
		}
		files, err := listed.files, listed.err
		// The files of an unreadable manifest are unknown. That is tolerated for a damaged one. It
		// is also tolerated for an old one of an unknown version, because a newer version of Weir
		// may have run the job for a while.
		if corrupt := (*CorruptError)(nil); errors.As(err, &corrupt) || old && errors.Is(err, ErrVersion) {
			continue
		}
		if err != nil {
			return err
		}
		if old {
			mark(k.freed, files)
			continue
		}
		mark(k.needed, files)
		k.read[ref.Location] = files
		if ref.Checkpoint <= r.Committed && ref.Checkpoint != last {
			kept, last = kept+1, ref.Checkpoint
		}
	}
	slices.Reverse(k.remove)
	return nil
}

// isHeld reports whether a reader or an automatic savepoint needs a checkpoint.
func (k *collection) isHeld(ref Ref) bool {
	return k.pins.manifests[ref.Location] || len(k.saved) > 0 && slices.Contains(k.saved, AutomaticName(ref))
}

// fileList is the names of the files that a manifest refers to, or the error of reading it.
type fileList struct {
	files []string
	err   error
}

// readsAtOnce bounds the manifests that are read in parallel. Reading them one by one would be no
// faster than the job writes them, so a collector that is behind would never catch up.
const readsAtOnce = 8

// fileLists yields the files of each manifest, in order. It reads only the manifests that are not
// cached.
func (k *collection) fileLists(ctx context.Context, refs []Ref) iter.Seq2[Ref, fileList] {
	return func(yield func(Ref, fileList) bool) {
		for chunk := range slices.Chunk(refs, readsAtOnce) {
			for i, listed := range k.readTogether(ctx, chunk) {
				if !yield(chunk[i], listed) {
					return
				}
			}
		}
	}
}

// readTogether returns the file list of each manifest in refs. It takes a list from the caches if
// it can, and reads the other manifests in parallel.
func (k *collection) readTogether(ctx context.Context, refs []Ref) []fileList {
	lists := make([]fileList, len(refs))
	var reading sync.WaitGroup
	for i, ref := range refs {
		if files, ok := k.written[ref.Location]; ok {
			lists[i].files = files
		} else if files, ok := k.before[ref.Location]; ok {
			lists[i].files = files
		} else {
			reading.Go(func() { lists[i] = k.readFileList(ctx, ref) })
		}
	}
	reading.Wait()
	return lists
}

func (k *collection) readFileList(ctx context.Context, ref Ref) fileList {
	m, err := k.catalog.Read(ctx, ref.Location, "")
	if err != nil {
		return fileList{err: err}
	}
	return fileList{files: fileNames(m)}
}

func fileNames(m *Manifest) []string {
	blobs := m.Blobs()
	files := make([]string, len(blobs))
	for i, b := range blobs {
		files[i] = b.Name
	}
	return files
}

func mark(set map[string]bool, files []string) {
	for _, name := range files {
		set[name] = true
	}
}

func (k *collection) removeManifests(ctx context.Context) (err error) {
	k.done.Manifests, err = backendOf(k.catalog.store).removeAll(ctx, k.remove)
	return err
}

// removePins removes expired pins. It runs after the other removals because it may fail: a pin can
// belong to another user, whose command was killed.
func (k *collection) removePins(ctx context.Context) (err error) {
	for _, pin := range k.pins.over {
		if e := k.catalog.store.Remove(ctx, pin); e != nil {
			err = errors.Join(err, fmt.Errorf("removing %s: %w", pin, e))
		}
	}
	return err
}

// removeBlobs deletes those of the named files that lie in the shared directory and that no
// retained manifest needs. Such a file may still belong to a checkpoint in progress, so it is
// deleted only if a removed manifest referred to it, or if it is an orphan of an earlier attempt.
//
// weir rebuild stores the files of a head start under the token of its pin. Such a file is deleted
// once no live pin has that token, unless a newer run might be using it (k.current is false).
func (k *collection) removeBlobs(ctx context.Context, names []string) (err error) {
	var unused []string
	for _, name := range names {
		rest, shared := strings.CutPrefix(name, k.catalog.shared()+"/")
		needed := k.needed[name] && !planted.Is(planted.RemoveShared)
		free := k.freed[name] || k.orphan(rest)
		if token, found := headStartOf(rest); found {
			free = k.current && !k.pins.tokens[token]
		}
		if !shared || needed || !free {
			continue
		}
		unused = append(unused, name)
	}

	k.done.Blobs, err = backendOf(k.catalog.store).removeAll(ctx, unused)
	return err
}

// orphan reports whether an unreferenced file can never gain a reference, because it belongs to an
// earlier attempt, which is fenced.
func (k *collection) orphan(name string) bool {
	run, _, _ := strings.Cut(name, "/")
	attempt, ok := RunAttempt(run)
	return ok && attempt < k.attempt
}
