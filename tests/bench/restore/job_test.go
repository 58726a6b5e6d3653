//go:build bench

package restore

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

const (
	valueSize = 1000
	groups    = 128
	// cache is the memory for the tables of all subtasks.
	cache = 512 << 20
	// changing sets the share of keys that change between two restores to 1/changing.
	changing = 100
)

// job is the state of one operator in several subtasks.
type job struct {
	*testing.T
	ctx        context.Context
	dir, state string
	catalog    *checkpoint.Catalog
	keys       int
	stores     []*subtask
	handles    []record.StateHandle
	runs       int
	checkpoint record.CheckpointID
	// changed is the version of the keys that change, as of the last checkpoint.
	changed int
}

// subtask is one of them, with memory for a key and a value.
type subtask struct {
	*statestore.Store
	table      *statestore.Table
	key, value []byte
}

// open ends the subtasks and starts the given number from the last checkpoint. It returns how long
// it took until each had answered.
func (j *job) open(subtasks int) time.Duration {
	j.Helper()
	j.close()
	j.runs++
	j.stores = make([]*subtask, subtasks)
	began := time.Now()
	folders, err := filepath.Glob(filepath.Join(j.state, "*"))
	j.must(err)
	dir := filepath.Join(j.state, "pool")
	j.must(os.MkdirAll(dir, 0o755))
	pool := statestore.NewPool(dir, folders, j.handles, j.catalog)
	var group errgroup.Group
	for i := range subtasks {
		group.Go(func() (err error) {
			j.stores[i], err = j.start(i, pool)
			if err == nil && len(j.handles) > 0 {
				err = j.stores[i].answer(j, i)
			}
			return err
		})
	}
	j.must(group.Wait())
	took := time.Since(began)
	j.must(os.RemoveAll(dir))
	if len(j.handles) > 0 {
		j.compare()
	}
	return took
}

func (j *job) start(i int, files statestore.Fetcher) (*subtask, error) {
	o := statestore.Options{
		Dir: filepath.Join(j.state, fmt.Sprint(i)), CacheBytes: cache / int64(len(j.stores)), Groups: groups,
		Subtask: i, Operator: "count",
		Run: fmt.Sprintf("run-%d", j.runs),
	}
	s, err := statestore.Open(j.ctx, o, j.handles, files, func(g record.KeyGroup) bool { return j.owner(g) == i })
	if err != nil {
		return nil, err
	}
	table, err := s.Table("values")
	return &subtask{Store: s, table: table, key: make([]byte, 8), value: make([]byte, valueSize)}, err
}

func (j *job) owner(g record.KeyGroup) int { return int(g) * len(j.stores) / groups }

// answer reads one key and changes it.
func (s *subtask) answer(j *job, i int) error {
	for n := range j.keys {
		binary.BigEndian.PutUint64(s.key, uint64(n))
		g := record.GroupOf(s.key, groups)
		if j.owner(g) != i {
			continue
		}
		if _, found, err := s.table.Get(g, s.key); err != nil || !found {
			return errors.Join(err, fmt.Errorf("key %d: found %v", n, found))
		}
		_, _, err := s.table.Upsert(g, s.key, valueSize)
		return err
	}
	return nil
}

// put gives a key a value that does not compress.
func (j *job) put(n, version int) {
	var key [8]byte
	binary.BigEndian.PutUint64(key[:], uint64(n))
	g := record.GroupOf(key[:], groups)
	s := j.stores[j.owner(g)]
	s.fillValue(n, version)
	j.must(s.table.Put(g, key[:], s.value))
	if s.Full() {
		j.save()
	}
	j.must(s.Tidy())
}

func (s *subtask) fillValue(n, version int) {
	x := uint64(n)<<20 + uint64(version) + 1
	for at := 0; at < len(s.value); at += 8 {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		binary.LittleEndian.PutUint64(s.value[at:], x)
	}
}

// save takes a checkpoint of all subtasks, which is committed.
func (j *job) save() {
	j.checkpoint++
	handles := make([]record.StateHandle, len(j.stores))
	var group errgroup.Group
	for i, s := range j.stores {
		snapshot := s.Freeze(j.checkpoint)
		group.Go(func() (err error) {
			handles[i], err = snapshot.Persist(j.ctx, j.catalog)
			return err
		})
	}
	j.must(group.Wait())
	j.handles = handles
	for _, s := range j.stores {
		j.must(s.Committed(j.checkpoint))
	}
}

// fill gives every key a value, and some a second one.
func (j *job) fill() {
	for n := range j.keys {
		j.put(n, 0)
	}
	j.save()
	j.change()
}

// change changes some keys and takes a checkpoint.
func (j *job) change() {
	j.changed = j.runs
	for n := 0; n < j.keys; n += changing {
		j.put(n, j.runs)
	}
	j.save()
}

// compare reads keys from all over the state.
func (j *job) compare() {
	j.Helper()
	const some = 2000
	for n := 0; n < j.keys; n += max(j.keys/some, 1) {
		var key [8]byte
		binary.BigEndian.PutUint64(key[:], uint64(n))
		g := record.GroupOf(key[:], groups)
		s := j.stores[j.owner(g)]
		got, found, err := s.table.Get(g, key[:])
		j.must(err)
		version := 0
		if n%changing == 0 {
			version = j.changed
		}
		s.fillValue(n, version)
		if !found || !bytes.Equal(got, s.value) {
			j.Fatalf("run %d: key %d has another value (found %v)", j.runs, n, found)
		}
	}
}

// close ends the subtasks; what they have not stored is lost.
func (j *job) close() {
	for _, s := range j.stores {
		j.must(s.Close())
	}
	j.stores = nil
}
