package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// states opens and holds the keyed state of an attempt: one store for each keyed operator and subtask.
type states struct {
	settings *settings.Settings
	plan     *topology.Plan
	// spills names the steps that collect the net changes of a sink between two checkpoints. Their
	// stores are empty unless a checkpoint changes very many keys, so they get a smaller part of the
	// cache.
	spills []string
	// local is the number of subtasks of this instance.
	local int
	// run names the attempt in the checkpoint store.
	run string
	// files downloads, uploads and deletes state files. writes wraps each upload of a snapshot.
	files  storeio.Files
	writes *storeio.Writes
	// restore has the state of all subtasks in the restored checkpoint.
	restore []record.StateHandle
	// corrected is the number of topics that have a store for a repair.
	corrected int
	// tailBytes is the size up to which changes of the state go to the coordinator's journal instead
	// of being uploaded. The journal stores the small changes of all stores together, which saves
	// requests; see journalReserve.
	tailBytes int
	// preloaded reads a file from the cache of the Preloader, or else from files.
	preloaded statestore.Fetcher
	// pool supplies the files of the checkpoint while the stores are opened, from this disk if it has
	// them. scratch is the temporary directory in which it keeps them. See findLocalFiles.
	pool    *statestore.Pool
	scratch *statedir.Scratch
	// shared has the block cache of all stores. compression limits the CPU that they spend on
	// compressing, and pace sizes their snapshots; both may be nil. volume adds up their changes in
	// each checkpoint.
	shared      *statestore.Shared
	compression *statestore.Compression
	pace        *statestore.Pace
	volume      statestore.Volume
	mu          sync.Mutex
	open        []*operatorState
	// budgets has the cache that the stores of each subtask share. mu guards open and budgets.
	budgets map[int]*statestore.Budget
	// cleanup has the goroutines that delete unused files in the background.
	cleanup sync.WaitGroup
}

// findLocalFiles looks for files of the checkpoint that earlier attempts left on this disk, before
// the first store is opened.
func (s *states) findLocalFiles() (err error) {
	if s.settings.State.Backend == statestore.Memory || len(s.restore) == 0 || s.local == 0 {
		return nil
	}
	if s.scratch, err = statedir.NewScratch(s.settings); err != nil {
		return err
	}
	s.pool = statestore.NewPool(s.scratch.Dir(), s.dirs(), s.restore, s.preloaded)
	return nil
}

// prefetch starts to download the state of the given subtasks. Call stop once their stores are
// open.
func (s *states) prefetch(ctx context.Context, subtasks []int) (stop func()) {
	if s.pool == nil {
		return func() {}
	}
	planned := map[string]bool{}
	for i := range s.plan.Steps {
		planned[s.plan.Steps[i].Name] = true
	}
	handles := slices.DeleteFunc(slices.Clone(s.restore), func(h record.StateHandle) bool { return !planned[h.Operator] })
	return s.pool.Prefetch(ctx, handles, func(g record.KeyGroup) bool {
		return slices.Contains(subtasks, int(s.plan.Owners[g]))
	})
}

// dirs returns the directories of the current and former stores of all subtasks, except those in
// scratch directories. No other process can be using them, because this one has locked state.dir.
func (s *states) dirs() []string {
	return slices.Concat(slices.Collect(maps.Values(statedir.Stores(s.settings)))...)
}

// dir returns the local directory of a store.
func (s *states) dir(operator string, subtask int) string {
	return statedir.Store(s.settings, operator, subtask)
}

// removeUnused removes the scratch files of the restore, and the directories of subtasks that no
// longer run here. It runs in the background, because deleting gigabytes takes seconds and must not
// block control messages or the status.
func (s *states) removeUnused(work *statedir.Scratch, open []*operatorState) {
	err := work.Close()
	used := map[string]bool{}
	for _, o := range open {
		used[s.dir(o.operator, o.subtask)] = true
	}
	for _, dir := range s.dirs() {
		if !used[dir] {
			err = errors.Join(err, statestore.RemoveFolder(dir))
		}
	}
	if err != nil {
		s.settings.Logger.Warn("could not delete the local files of earlier attempts", "error", err)
	}
}

// operatorState is the task.State of one operator in one subtask.
type operatorState struct {
	*statestore.Store
	operator string
	subtask  int
	files    storeio.Files
	writes   *storeio.Writes
	// stored is the size of the state in the checkpoint that it was last written to or restored from.
	stored atomic.Int64
	// last is nil until the first snapshot is stored.
	last atomic.Pointer[storedFiles]
}

// storedSize returns the bytes that the state of h takes in the checkpoint store: its files, and
// the changes that went to the journal with this report (Inline) or with earlier ones (Omitted).
func storedSize(h record.StateHandle) int64 {
	return statestore.FileBytes(h) + int64(h.Omitted+len(h.Inline))
}

// restoredSize returns a subtask's part of the handles. After a rescale, it divides each handle
// among the owners of its key groups.
func (s *states) restoredSize(handles []record.StateHandle, subtask int) (size int64) {
	for _, h := range handles {
		var owned int64
		for _, g := range h.KeyGroups {
			if int(s.plan.Owners[g]) == subtask {
				owned++
			}
		}
		if owned > 0 {
			size += storedSize(h) * owned / int64(len(h.KeyGroups))
		}
	}
	return size
}

// store opens the state of a step in a subtask, restored from the checkpoint.
func (s *states) store(ctx context.Context, subtask, step int) (task.State, error) {
	owns := func(g record.KeyGroup) bool { return int(s.plan.Owners[g]) == subtask }
	return s.openStore(ctx, subtask, s.plan.Steps[step].Name, owns)
}

// openStore opens the store of the given name in a subtask. It restores the key groups for which
// owns is true.
//
// The journal saves requests to the checkpoint store, at the price of writing changes several times.
// Only buckets charge for requests, so with any other store (FreeRequests) the journal gets only the
// smallest changes. In a directory, however, each file costs fsyncs. With Volume, the journal there
// takes as much as with S3 while all stores together have few changes.
func (s *states) openStore(
	ctx context.Context, subtask int, name string, owns func(record.KeyGroup) bool,
) (task.State, error) {
	var handles []record.StateHandle
	for _, h := range s.restore {
		if h.Operator == name {
			handles = append(handles, h)
		}
	}
	o := statestore.Options{
		Backend: s.settings.State.Backend, Dir: s.dir(name, subtask),
		CacheBytes: s.cacheOf(name), Groups: s.plan.Groups, Subtask: subtask, Operator: name,
		Run: s.run, Log: s.settings.Logger, Shared: s.shared, Budget: s.budgetOf(subtask), Ahead: s.files,
		BudgetBytes: (s.settings.State.Cache - s.journalReserve()) / int64(max(s.local, 1)),
		Pace:        s.pace, TailBytes: s.tailBytes, Compression: s.compression,
		FreeRequests: settings.HasFreeRequests(s.settings.Checkpoint.Store),
	}
	if s.settings.Checkpoint.Store.Dir != "" {
		o.Volume = &s.volume
	}
	fetch := statestore.Fetcher(s.files)
	if s.pool != nil {
		fetch = s.pool
	}
	store, err := statestore.Open(ctx, o, handles, fetch, owns)
	if err != nil {
		return nil, err
	}
	state := &operatorState{Store: store, operator: name, subtask: subtask, files: s.files, writes: s.writes}
	state.stored.Store(s.restoredSize(handles, subtask))
	s.mu.Lock()
	s.open = append(s.open, state)
	s.mu.Unlock()
	return state, nil
}

// budgetOf returns the cache budget that the stores of one subtask share.
func (s *states) budgetOf(subtask int) *statestore.Budget {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.budgets == nil {
		s.budgets = map[int]*statestore.Budget{}
	}
	if s.budgets[subtask] == nil {
		s.budgets[subtask] = new(statestore.Budget)
	}
	return s.budgets[subtask]
}

// minCache is the smallest cache with which a store opens.
const minCache = 1 << 20

// cacheOfEach returns the bytes of state.cache that an ordinary store gets. It divides the cache
// into equal parts, of which a spill gets one and any other store spillsPerStore.
//
// The setting is validated only for the planned number of subtasks. An instance that also runs
// those of other instances may have too little. Each store still gets minCache then, because
// exceeding the setting is better than failing.
func (s *states) cacheOfEach() int64 {
	spills := len(s.spills) * s.local
	parts := (s.stores()-spills)*spillsPerStore + spills
	return max((s.settings.State.Cache-s.journalReserve())*spillsPerStore/int64(parts), minCache)
}

// spillsPerStore is the number of spills that get as much cache as another store.
const spillsPerStore = 4

func (s *states) cacheOf(step string) int64 {
	if slices.Contains(s.spills, step) {
		return max(s.cacheOfEach()/spillsPerStore, minCache)
	}
	return s.cacheOfEach()
}

// spillsOf returns the steps of the sinks that write net changes by default, which means without
// emit: on_checkpoint in the pipeline.
func spillsOf(p *topology.Plan, g *topology.Graph) (names []string) {
	netted := topology.NettedByDefault(g)
	for i := range p.Steps {
		if s := &p.Steps[i]; s.Role == topology.RoleNet && slices.Contains(netted, s.Owner.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// journalReserve returns the part of state.cache that is set aside for tails. A tail is a small
// change of a store's state, which goes to the coordinator's journal instead of being uploaded as a
// file of its own.
//
// The coordinator's instance may hold each tail three times: in its store, in the journal, and in a
// file that is being uploaded. The memory limit counts each byte of the cache as one and a half, so
// reserving twice the size of the tails covers all three copies.
//
// The coordinator derives tailBytes from its own state.cache, which may be larger than that of this
// instance. The reserve is therefore limited to an eighth of the local cache.
func (s *states) journalReserve() int64 {
	if s.settings.State.Backend != statestore.Pebble {
		return 0
	}
	tails := int64(s.tailBytes) * int64(plans.KeyedSteps(s.plan)*s.plan.Subtasks)
	return min(2*tails, s.settings.State.Cache/8)
}

// stores is the number of stores that share the cache.
func (s *states) stores() int { return max((plans.KeyedSteps(s.plan)+s.corrected)*s.local, 1) }

// storesOnDisk estimates how many stores need open files. If one subtask of an operator has a
// database on disk, the others are likely to need one soon, so all local subtasks of it count.
func (s *states) storesOnDisk() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	operators := map[string]bool{}
	for _, o := range s.open {
		if o.HasDatabase() {
			operators[o.operator] = true
		}
	}
	return len(operators) * s.local
}

// makeShared creates the block cache, which gets an eighth of state.cache, and the limit on
// compression.
func (s *states) makeShared() {
	s.shared = statestore.NewShared(s.settings.State.Cache/8, s.stores())
	if s.settings.Checkpoint.Store.Kafka == nil { // a store in Kafka compresses all files
		s.compression = statestore.NewCompression(min(s.local, runtime.GOMAXPROCS(0)))
	}
}

// committed lets the stores drop what they keep for checkpoints before n, and deletes the uploads
// that no checkpoint will refer to. The first commit of an attempt also removes the local files
// that the restore has left. Until then, a failure would restore the same checkpoint again, and
// could use the files in the directories of former stores.
func (s *states) committed(n record.CheckpointID) {
	s.mu.Lock()
	open, work := slices.Clone(s.open), s.scratch
	s.scratch = nil
	s.mu.Unlock()
	if work != nil {
		s.cleanup.Go(func() { s.removeUnused(work, open) })
	}
	for _, o := range open {
		if err := o.Committed(n); err != nil {
			s.settings.Logger.Warn("could not delete the local copies of older checkpoints",
				"operator", o.operator, "error", err)
		}
		if files := o.Discarded(); len(files) > 0 {
			s.cleanup.Go(func() { s.discard(files) })
		}
	}
}

// discard deletes files from the checkpoint store. It only logs a failure.
func (s *states) discard(files []record.Blob) {
	ctx, cancel := context.WithTimeout(context.Background(), storeio.CleanupTimeout)
	defer cancel()
	for _, f := range files {
		if err := s.files.Discard(ctx, f); err != nil {
			s.settings.Logger.Warn("could not delete an unreferenced file; the next start deletes it",
				"file", f.Name, "error", err)
		}
	}
}

// close waits for the deletions in the background, and closes all stores.
func (s *states) close() {
	s.cleanup.Wait() // the next attempt may use the directories
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.open {
		if err := o.Close(); err != nil {
			s.settings.Logger.Warn("state did not close cleanly; it is not used again", "operator", o.operator, "error", err)
		}
	}
	s.open = nil
	s.shared.Close()
	if s.scratch != nil {
		_ = s.scratch.Close() // what stays is removed by the next attempt
	}
}

// Table implements task.State.
func (o *operatorState) Table(name string) (verb.Table, error) {
	return o.Store.Table(name)
}

// Freeze implements task.State.
func (o *operatorState) Freeze(n record.CheckpointID) task.Snapshot {
	return &snapshot{o, n, o.Store.Freeze(n)}
}

// snapshot is the frozen state of one store at a checkpoint.
type snapshot struct {
	state      *operatorState
	checkpoint record.CheckpointID
	frozen     *statestore.Snapshot
}

// Small implements task.SizedSnapshot.
func (s *snapshot) Small() bool { return s.frozen.Small() }

// Persist implements task.Snapshot. It uploads the snapshot, and notes its size and its files for
// the status and for replaceLostFiles, which uploads a file again if the checkpoint store loses it.
// If the local store itself has failed, the error wraps task.ErrStateLost.
func (s *snapshot) Persist(ctx context.Context) (h record.StateHandle, err error) {
	what := fmt.Sprintf("the state of operator %s in subtask %d at checkpoint %d",
		s.state.operator, s.state.subtask, s.checkpoint)
	err = s.state.writes.Write(ctx, what, func(ctx context.Context) (err error) {
		h, err = s.frozen.Persist(ctx, s.state.files)
		if err != nil && s.state.Err() != nil {
			err = fmt.Errorf("%w: %w", task.ErrStateLost, err)
		}
		return err
	})
	if err == nil {
		s.state.stored.Store(storedSize(h))
		s.state.last.Store(&storedFiles{checkpoint: s.checkpoint, paths: h.Paths, blobs: h.Blobs})
	}
	return h, err
}
