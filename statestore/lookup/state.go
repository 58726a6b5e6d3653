package lookup

import (
	"bytes"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Operator describes an operator whose state is read.
type Operator struct {
	Name string
	// Groups is the number of key groups of the job.
	Groups int
	// Prefixes has a function for each table that Scan is used on. The function returns the part of
	// a key, from its start, that Scan finds the key by. It must be the same in every checkpoint.
	Prefixes map[string]func(key []byte) []byte
}

func (o *Operator) prefixOf(table string) func(key []byte) []byte {
	if f := o.Prefixes[table]; f != nil {
		return f
	}
	return func(key []byte) []byte { return key }
}

// State is the state of one operator in one checkpoint. Any goroutine may use it.
type State struct {
	cache    *Cache
	operator Operator
	// sources has the sources of each key group: one for each handle with that key group.
	sources   map[record.KeyGroup][]source
	snapshots []*snapshotFile
	databases []*database
	// uses has all files, by name.
	uses map[string]*fileUse
	// releases give back what the State shares with others.
	releases []func()
}

// source is the files with the entries of one key group.
type source struct {
	// snapshots has the newest file last.
	snapshots []*snapshotFile
	// database may be nil.
	database *database
}

// Open returns the state of an operator among the handles of a checkpoint. It reads no file. Open
// the next checkpoint before closing this one, so that the cache keeps their common files.
func (c *Cache) Open(o Operator, handles []record.StateHandle) (*State, error) {
	s := &State{cache: c, operator: o, sources: map[record.KeyGroup][]source{}, uses: map[string]*fileUse{}}
	for _, h := range handles {
		if h.Operator != o.Name {
			continue
		}
		if err := layout.CheckHandle(h); err != nil {
			s.Close()
			return nil, err
		}
		s.add(h)
	}
	return s, nil
}

// add adds the files of one subtask. It lists the snapshot files from the oldest to the newest. The
// deltas come first, and then the tail: the newest changes, which are too few for a file of their
// own. Their older parts are ranges of journal files, which all stores of a job share. The newest
// part may be inside the handle itself (Inline).
func (s *State) add(h record.StateHandle) {
	for _, blob := range h.Blobs {
		s.uses[blob.Name] = s.cache.retain(blob.Name)
		s.releases = append(s.releases, func() { s.cache.release(blob.Name) })
	}
	base, deltas := layout.SplitHandle(h)
	// The one file of the fs backend is a snapshot file, although SplitHandle lists it as the base.
	if h.Backend == layout.BackendFS {
		base, deltas = deltas, base
	}
	first := len(s.snapshots)
	if h.Backend == layout.BackendMemory {
		s.addInline(h.Inline, span{})
	}
	for _, blob := range deltas.Blobs {
		s.addSnapshotFile(blob.Name, blob, span{})
	}
	for _, e := range layout.ExtentsOf(h) {
		s.addSnapshotFile(e.File.Name+"/"+e.Path(), e.File, span{e.Offset, e.Size})
	}
	if h.Backend == layout.BackendPebble && len(h.Inline) > 0 {
		s.addInline(h.Inline, span{0, int64(len(h.Inline))})
	}
	databases := map[record.KeyGroup]*database{}
	for _, stored := range layout.DatabasesOf(base) {
		d := s.addDatabase(stored)
		for _, g := range stored.KeyGroups {
			databases[g] = d
		}
	}
	for _, g := range h.KeyGroups {
		s.sources[g] = append(s.sources[g], source{s.snapshots[first:], databases[g]})
	}
}

func (s *State) newSnapshotFile(blob record.Blob, tail span) *snapshotFile {
	return &snapshotFile{cache: s.cache, operator: s.operator, blob: blob, tail: tail, pages: newLazy[pageList]()}
}

// addInline adds a snapshot file that is stored inside a handle. tail is the range of content that
// holds a part of the tail, or zero if content is a whole snapshot.
func (s *State) addInline(content []byte, tail span) {
	f := s.newSnapshotFile(record.Blob{}, tail)
	f.inline = content
	s.snapshots, s.releases = append(s.snapshots, f), append(s.releases, f.close)
}

// addSnapshotFile adds a stored snapshot file, or the range of a journal file that the parameter
// tail gives. States that pass the same key share its indexes.
func (s *State) addSnapshotFile(key string, blob record.Blob, tail span) {
	f := s.cache.snapshots.acquire(key, func() *snapshotFile { return s.newSnapshotFile(blob, tail) })
	s.snapshots = append(s.snapshots, f)
	s.releases = append(s.releases, func() {
		if s.cache.snapshots.release(key) {
			f.close()
		}
	})
}

func (s *State) addDatabase(h record.StateHandle) *database {
	key := databaseKey(h)
	d := s.cache.databases.acquire(key, func() *database { return newDatabase(s.cache, h, s.operator.Groups) })
	s.databases = append(s.databases, d)
	s.releases = append(s.releases, func() {
		if s.cache.databases.release(key) {
			d.close()
		}
	})
	return d
}

// Close releases the state. No read may be in progress.
func (s *State) Close() {
	for _, release := range slices.Backward(s.releases) {
		release()
	}
	s.releases = nil
}

// loadsAtOnce limits the files that Preload reads in parallel.
const loadsAtOnce = 4

// Preload indexes the snapshot files and opens the databases, which reads would otherwise do on
// demand. If the databases fit into half of the cache, it also reads their files. It continues
// after a failure, and returns the first.
func (s *State) Preload(ctx context.Context) error {
	var g errgroup.Group
	g.SetLimit(loadsAtOnce)
	fits := s.databaseBytes() <= s.cache.ranges.limit/2
	for _, d := range s.databases {
		g.Go(func() error { return s.preloadDatabase(ctx, d, fits) })
	}
	for _, f := range s.snapshots {
		if !f.pages.loaded() {
			g.Go(func() error { _, err := f.load(ctx); return err })
		}
	}
	return g.Wait()
}

func (s *State) databaseBytes() (bytes int64) {
	for _, d := range s.databases {
		for _, blob := range d.handle.Blobs {
			bytes += blob.Size
		}
	}
	return bytes
}

// preloadDatabase opens d. With prefetch, it first reads into the cache the files of d that no
// State has prefetched yet.
func (s *State) preloadDatabase(ctx context.Context, d *database, prefetch bool) error {
	for _, blob := range d.handle.Blobs {
		if use := s.uses[blob.Name]; prefetch && !use.prefetched.Load() {
			if err := (cachedFile{s.cache, blob}).prefetch(ctx); err != nil {
				return err
			}
			use.prefetched.Store(true)
		}
	}
	_, err := d.load(ctx)
	return err
}

// Get returns the value of a key, which the caller must not change.
func (s *State) Get(
	ctx context.Context, table string, group record.KeyGroup, key []byte,
) (value []byte, found bool, err error) {
	q := &query{table, group, s.operator.prefixOf(table)(key)}
	for _, from := range s.sources[group] {
		value, found, err = from.get(ctx, q, key)
		if found || err != nil {
			break
		}
	}
	return value, found, err
}

// get returns the newest version of key: that of the last snapshot file that has the key or its
// deletion, or else that of the database.
func (s source) get(ctx context.Context, q *query, key []byte) (value []byte, found bool, err error) {
	known := false
	for _, f := range slices.Backward(s.snapshots) {
		err := f.search(ctx, q, func(_ int, k, v []byte) bool {
			if bytes.Equal(k, key) {
				value, known = v, true
			}
			return !known
		})
		if err != nil {
			return nil, false, err
		}
		if known {
			return value, value != nil, nil
		}
	}
	if s.database == nil {
		return nil, false, nil
	}
	db, err := s.database.load(ctx)
	if err != nil {
		return nil, false, err
	}
	return db.Get(q.table, q.group, key)
}
