package statestore_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/storetest"
)

// noise is a value that cannot be compressed.
func noise(r *rand.Rand, size int) string {
	b := make([]byte, 0, size+8)
	for len(b) < size {
		b = binary.LittleEndian.AppendUint64(b, r.Uint64())
	}
	return string(b[:size])
}

// valuesIn returns the number and the size of the blob files of a checkpoint.
func valuesIn(h record.StateHandle) (files int, size int64) {
	for i, path := range h.Paths {
		if filepath.Ext(path) == ".values" {
			files++
			size += h.Blobs[i].Size
		}
	}
	return files, size
}

// commit stores a checkpoint and commits it.
func (l *spilling) commit(t *testing.T) record.StateHandle {
	t.Helper()
	if err := l.Tidy(); err != nil {
		t.Fatal(err)
	}
	h, err := l.checkpoint()
	if err == nil {
		err = l.Committed(l.n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// TestLargeValuesAreStoredOnce: whatever is changed again and again, checkpoints upload little more
// than the changes, what they need does not grow beyond a small multiple of the state, and none of
// it is lost.
func TestLargeValuesAreStoredOnce(t *testing.T) {
	testrun.Slow(t)
	const keys, size, changes = 2000, 1500, 200
	o, files := onDisk(t), new(storetest.Files)
	o.CacheBytes = 1 << 20
	l := &spilling{opened: open(t, o, files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	defer func() { l.close(t) }()
	change := func(n int, value string) {
		key := fmt.Sprint("key-", n)
		l.want[key] = value
		l.put(t, key, value)
	}
	for n := range keys {
		change(n, noise(l.random, size))
	}
	most := 0
	for round := range 300 {
		for range changes {
			change(l.random.IntN(keys), noise(l.random, size))
		}
		h := l.commit(t)
		number, bytes := valuesIn(h)
		most = max(most, number)
		if limit := int64(3 * keys * size); bytes > limit {
			t.Fatalf("checkpoint %d needs %d files of values with %d bytes, want at most %d", l.n, number, bytes, limit)
		}
		if round%100 == 99 {
			l.check(t, h)
		}
	}
	if m := l.Metrics(); float64(m.Uploaded) > 1.6*float64(m.Changed) || most < 10 {
		t.Errorf("uploaded %.2f of what changed, in %d files of values at most", float64(m.Uploaded)/float64(m.Changed), most)
	}
}

// TestGarbageCountsByItsSize: few large values that change again and again, among many small ones that stay.
func TestGarbageCountsByItsSize(t *testing.T) {
	testrun.Slow(t)
	const stay, small, change, large, rounds = 100, 500, 4, 100_000, 150
	o, files := onDisk(t), new(storetest.Files)
	o.CacheBytes = 1 << 20
	l := &spilling{opened: open(t, o, files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	defer func() { l.close(t) }()
	for round := range rounds {
		for n := range stay {
			l.put(t, fmt.Sprint("small-", round, "-", n), noise(l.random, small))
		}
		for n := range change {
			l.put(t, fmt.Sprint("large-", n), noise(l.random, large))
		}
		h := l.commit(t)
		state := int64((round+1)*stay*small + change*large)
		if _, bytes := valuesIn(h); round > 20 && bytes > 4*state {
			t.Fatalf("checkpoint %d has %d bytes of values for a state of %d", l.n, bytes, state)
		}
	}
}

// TestManySmallFilesOfValuesArePutTogether, though all of them are in use.
func TestManySmallFilesOfValuesArePutTogether(t *testing.T) {
	o, files := statestore.WithLayers(onDisk(t), 20), new(storetest.Files)
	o.DeltaBytes = 1
	l := &spilling{opened: open(t, o, files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	defer func() { l.close(t) }()
	most, fewer := 0, false
	for n := 0; !fewer; n++ {
		if n == 200 {
			t.Fatalf("%d files", most)
		}
		key := fmt.Sprint("key-", n)
		l.want[key] = noise(l.random, 300)
		l.put(t, key, l.want[key])
		h := l.commit(t)
		number, _ := valuesIn(h)
		if fewer = number < most; fewer {
			l.check(t, h)
		}
		most = max(most, number)
	}
}

// TestDamagedKeys gives keys an invalid key group. Both sampling and garbage collection must report
// the corruption.
func TestDamagedKeys(t *testing.T) {
	t.Run("all", func(t *testing.T) { testDamagedKeys(t, 1) })
	t.Run("one", func(t *testing.T) { testDamagedKeys(t, 1<<20) })
}

// testDamagedKeys damages the 34th key of each file, and others at a distance from it.
func testDamagedKeys(t *testing.T, distance int) {
	const keys, size, header, stored = 2000, 1500, 12, 1536 // of 8 bytes and their prefix, a value takes the latter
	o, files := onDisk(t), new(storetest.Files)
	o.CacheBytes = 1 << 20
	l := &spilling{opened: open(t, o, files), random: rand.New(rand.NewPCG(1, 2)), want: map[string]string{}}
	defer func() { _ = l.Close() }() // what a damaged store answers here is of no interest
	for n := range keys {
		l.put(t, fmt.Sprintf("key-%04d", n), noise(l.random, size))
	}
	l.commit(t)
	paths, _ := filepath.Glob(filepath.Join(o.Dir, "*", "*.values")) // the pattern is well formed
	if paths == nil {
		t.Fatal("there is no file of values")
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for at := 33 * stored; at+stored < len(content)/2; at += distance * stored {
			binary.BigEndian.PutUint16(content[at+header+4:], 1<<16-1)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	err := error(nil)
	for round := 0; err == nil; round++ {
		if round == 100 {
			t.Fatal("no file was given up")
		}
		for range keys / 10 {
			l.put(t, fmt.Sprintf("key-%04d", l.random.IntN(keys)), noise(l.random, size))
		}
		if err = l.Tidy(); err == nil {
			_, err = l.checkpoint()
		}
	}
	if !errors.Is(err, statestore.ErrCorrupt) {
		t.Errorf("%v, want ErrCorrupt", err)
	}
}
