package statestore_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

// scene is a checkpoint, and what should be in it.
type scene struct {
	n       record.CheckpointID
	model   map[string]string
	clock   int64
	frozen  []*statestore.Snapshot
	handles []record.StateHandle
	stored  chan error
}

func (p *play) barrier() {
	p.compareChanged()
	if p.what.IntN(2) == 0 {
		p.clock += p.what.Int64N(60)
		for _, table := range p.each("b") {
			table.Expire(p.clock)
		}
	}
	if p.what.IntN(6) == 0 {
		p.least = one(p.what, 0, 0, 250)
		p.most = p.least + one(p.what, 10, 300, p.size)
	}
	p.n++
	s := &scene{n: p.n, model: maps.Clone(p.model), clock: p.clock}
	for _, store := range p.stores {
		s.frozen = append(s.frozen, store.Freeze(p.n))
	}
	p.scenes = append(p.scenes, s)
	for !p.late && s.handles == nil {
		p.store()
		p.wait()
	}
}

// store begins to store the next checkpoint, once the one before is.
func (p *play) store() {
	p.wait()
	at := slices.IndexFunc(p.scenes, func(s *scene) bool { return s.n > 0 && s.handles == nil })
	if at < 0 {
		return
	}
	p.acting = p.scenes[at]
	p.acting.stored = make(chan error, 1)
	if p.how.IntN(3) == 0 {
		close(p.behind)
		p.behind = make(chan struct{})
	}
	files := &moody{linkedFiles: p.files, behind: p.behind}
	files.mood.Store(p.how.Uint64())
	ctx, cancel := context.WithCancel(p.Context())
	p.giveUp = cancel
	go func(s *scene) {
		s.stored <- p.persist(ctx, s, files)
	}(p.acting)
}

// persist stores a checkpoint while the disk fails at random. Those failures have ended when it
// returns, because a restore may follow, which does not try again.
func (p *play) persist(ctx context.Context, s *scene, files *moody) (err error) {
	p.disk.shakes.Store(true)
	defer p.disk.shakes.Store(false)
	for _, snap := range s.frozen {
		h, err := snap.Persist(ctx, files)
		for errors.Is(err, errMood) {
			h, err = snap.Persist(ctx, files)
		}
		if err != nil {
			return err
		}
		s.handles = append(s.handles, h)
	}
	s.handles, err = p.journal.Append(ctx, s.n, s.handles)
	return err
}

// wait waits until nothing is being stored. Most checkpoints are committed then.
func (p *play) wait() {
	s := p.acting
	if s == nil {
		return
	}
	p.acting = nil
	err := <-s.stored
	p.giveUp()
	if p.how.IntN(4) > 0 {
		for _, store := range p.stores {
			err = errors.Join(err, store.Committed(s.n))
		}
	}
	if err != nil {
		p.Fatal(err)
	}
}

// moody is a checkpoint store whose uploads fail at random, before or after taking effect.
// Background uploads of bases wait for behind.
type moody struct {
	*linkedFiles
	mood   atomic.Uint64
	behind <-chan struct{}
}

var errMood = errors.New("not in the mood")

func (m *moody) Upload(ctx context.Context, name, path string) (record.Blob, error) {
	if strings.Contains(path, "/successor/") {
		select {
		case <-m.behind:
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return record.Blob{}, ctx.Err()
	}
	mood := rand.New(rand.NewPCG(m.mood.Add(1), 0)).IntN(20)
	if mood == 0 {
		return record.Blob{}, errMood
	}
	blob, err := m.linkedFiles.Upload(ctx, name, path)
	if err == nil && mood == 1 {
		err = errMood
	}
	return blob, err
}

// shaky is a disk that fails at random when blob files and SSTables are written, removed or
// ingested.
type shaky struct {
	vfs.FS
	shakes atomic.Bool
	mood   atomic.Uint64
}

func newShaky(mood uint64) *shaky {
	s := new(shaky)
	s.mood.Store(mood)
	s.FS = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if s.shakes.Load() && touchesLayers(op) && rand.New(rand.NewPCG(s.mood.Add(1), 0)).IntN(10) == 0 {
			return errMood
		}
		return nil
	}))
	return s
}

func touchesLayers(op errorfs.Op) bool {
	switch op.Kind {
	case errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpFileClose, errorfs.OpRemove, errorfs.OpStat:
		return slices.Contains([]string{".values", ".layer"}, filepath.Ext(op.Path))
	case errorfs.OpOpen:
		return strings.HasPrefix(filepath.Base(op.Path), "ingest-")
	}
	return false
}

// goBack ends the subtasks, and others go on from a checkpoint. What was not stored by then is
// lost, and what came after it never was.
func (p *play) goBack(to *scene) {
	if s := p.acting; s != nil && s.n > to.n {
		p.giveUp()
		if err := <-s.stored; err != nil && !errors.Is(err, context.Canceled) {
			p.Fatal(err)
		}
		p.acting = nil
	}
	p.wait()
	for to.n > 0 && to.handles == nil {
		p.store()
		p.wait()
	}
	p.scenes = p.scenes[:1+slices.Index(p.scenes, to)]
	p.model, p.clock, p.handles = maps.Clone(to.model), to.clock, to.handles
	clear(p.changed)
	p.end()
	p.find()
	if p.how.IntN(4) == 0 {
		p.handles = p.savepoint()
	}
	if p.how.IntN(3) == 0 {
		p.loseFolders()
	}
	p.choose()
	p.start(one(p.how, 1, 1, 2, 3, 5), p.how.IntN(2) == 0)
	if p.how.IntN(3) == 0 {
		p.compare()
	}
}

// end ends the subtasks.
func (p *play) end() {
	p.stop()
	if p.shared != nil {
		p.shared.Close()
		p.shared = nil
	}
}

// choose draws what the next subtasks are like.
func (p *play) choose() {
	h := p.how
	p.options = statestore.Options{
		Backend: one(h, statestore.Pebble, statestore.Pebble, statestore.Pebble, statestore.Pebble,
			statestore.Memory, statestore.FS),
		CacheBytes: one[int64](h, 1<<20, 1<<20, 2<<20, 32<<20), DeltaBytes: one[int64](h, 0, 1, 5000, 100_000, 1<<30),
	}
	p.options = statestore.WithFS(statestore.WithLayers(p.options, one(h, 0, 2, 5, 12, 30)), p.disk)
	p.options = statestore.WithBackgroundFlush(p.options, one[int64](h, 0, 1, 1, 1))
	p.options.Pace = one(h, nil, statestore.NewPace(0, 100)) // its window stays the smallest
	p.options.TailBytes = one(h, 0, 2000, 50_000, 1<<20, 8<<20)
	p.options.Compression = one(h, statestore.NewCompression(1), nil)
	p.options.FreeRequests = p.runs%3 == 2
	if p.reclaims {
		p.options = statestore.WithReclaims(p.options)
		p.options.Backend = statestore.Pebble
		p.options.DeltaBytes = int64(p.keys * p.size / 20)
	} else if h.IntN(3) == 0 {
		p.options = statestore.WithBases(p.options)
	}
	if p.runs%2 == 1 && !p.reclaims {
		p.options = statestore.WithRewrites(p.options)
	}
	if h.IntN(2) == 0 { // the subtasks stand in for the operators of one
		p.options.Budget, p.options.BudgetBytes = new(statestore.Budget), 2*p.options.CacheBytes
	}
	if h.IntN(2) == 0 {
		p.shared = statestore.NewShared(0, 5)
		p.options.Shared = p.shared
	}
	p.late, p.files.apart, p.tables = h.IntN(3) > 0, h.IntN(2) == 0, one(h, []string{"a", "b"}, []string{"b", "a"})
}

// find looks some keys up in the checkpoint, where it lies.
func (p *play) find() {
	o := statestore.Options{Groups: rescaleGroups, Operator: "count"}
	for range p.how.IntN(10) {
		key := fmt.Sprintf("%s-%d", one(p.how, "a", "b"), p.how.IntN(p.keys))
		value, found, err := statestore.Find(p.Context(), o, p.handles, p.files, key[:1],
			record.GroupOf([]byte(key), rescaleGroups), []byte(key))
		p.check("Find", key, value, found, err)
	}
}

func (p *play) loseFolders() {
	folders, err := filepath.Glob(filepath.Join(p.dir, "?"))
	for _, dir := range folders {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	if err != nil {
		p.Fatal(err)
	}
}

// savepoint writes the state as a savepoint has it, after comparing it, and returns that for a restore.
func (p *play) savepoint() []record.StateHandle {
	p.runs++
	name := fmt.Sprintf("savepoint-%d", p.runs)
	path := filepath.Join(p.dir, name)
	dump, err := statestore.CreateDump(path, rescaleGroups, one(p.how, 1, 100, 1<<20))
	if err != nil {
		p.Fatal(err)
	}
	left := maps.Clone(p.model)
	o := statestore.Options{Dir: path + ".walk", Groups: rescaleGroups, Operator: "count", Run: name}
	err = statestore.Walk(p.Context(), o, p.handles, p.files, func(e statestore.Entry) error {
		key := string(e.Key)
		if want, ok := left[key]; !ok || want != string(e.Value) || !strings.HasPrefix(key, e.Table) {
			return fmt.Errorf("a walk comes to %s in table %s with %d bytes, want %v, %d",
				key, e.Table, len(e.Value), ok, len(want))
		}
		delete(left, key)
		return dump.Add(e)
	})
	maps.DeleteFunc(left, p.over)
	err = errors.Join(err, dump.Close(), os.RemoveAll(o.Dir))
	if err != nil || len(left) > 0 {
		p.Fatalf("a walk does not come to %d entries: %v", len(left), err)
	}
	blob, err := p.files.Upload(p.Context(), name, path)
	if err != nil {
		p.Fatal(err)
	}
	return []record.StateHandle{dump.Handle("count", 0, "state.dump", blob)}
}
