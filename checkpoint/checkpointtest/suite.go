// Package checkpointtest is the acceptance suite of checkpoint.Store: what every implementation must do.
package checkpointtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// Run tests a Store implementation. open must return an empty store.
func Run(t *testing.T, open func(t *testing.T) checkpoint.Store) {
	for name, test := range map[string]func(*testing.T, checkpoint.Store){
		"create once":      testCreateOnce,
		"create from file": testCreateFrom,
		"racing writers":   testRace,
		"bad names":        testNames,
		"list and remove":  testListRemove,
		"racing removers":  testRacingRemovers,
		"fetch":            testFetch,
		"read in parts":    testParts,
		"link":             testLink,
		"cancelled":        testCancelled,
	} {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

// digests has the BLAKE3 digests of two contents, by content.
var digests = map[string]string{
	"":    "af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
	"abc": "6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85",
}

func create(t *testing.T, s checkpoint.Store, name, content string) record.Blob {
	t.Helper()
	blob, err := s.Create(context.Background(), name, []byte(content))
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

// expect fails the test unless the file name has the given content.
func expect(t *testing.T, s checkpoint.Store, name, content string) {
	t.Helper()
	f, err := s.Open(context.Background(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got, err := io.ReadAll(f); err != nil || string(got) != content {
		t.Fatalf("%s is %q (%v), want %q", name, got, err, content)
	}
}

// testCreateOnce checks that a file is immutable: creating it again succeeds with the same content,
// and fails with other content.
func testCreateOnce(t *testing.T, s checkpoint.Store) {
	for content, digest := range digests {
		name := "job/a/f" + content
		want := record.Blob{Name: name, Size: int64(len(content)), Digest: digest}
		for range 2 { // the second time it is there already
			if got := create(t, s, name, content); got != want {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
		if _, err := s.Create(context.Background(), name, []byte("other")); !errors.Is(err, checkpoint.ErrExists) {
			t.Fatalf("other content under a taken name: %v, want ErrExists", err)
		}
		expect(t, s, name, content)
	}
	if _, err := s.Open(context.Background(), "job/a/none"); !errors.Is(err, checkpoint.ErrNotFound) {
		t.Fatalf("opening what is not there: %v, want ErrNotFound", err)
	}
}

// testCreateFrom is testCreateOnce for content that comes from a local file.
func testCreateFrom(t *testing.T, s checkpoint.Store) {
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, []byte("abc"), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		blob, err := s.CreateFrom(context.Background(), "job/f", path)
		if want := (record.Blob{Name: "job/f", Size: 3, Digest: digests["abc"]}); err != nil || blob != want {
			t.Fatalf("got %+v, %v, want %+v", blob, err, want)
		}
	}
	// The store must keep the content after the original file is deleted.
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	expect(t, s, "job/f", "abc")
	if err := os.WriteFile(path, []byte("other"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := s.CreateFrom(context.Background(), "job/f", path); !errors.Is(err, checkpoint.ErrExists) {
		t.Fatalf("other content under a taken name: %v, want ErrExists", err)
	}
	expect(t, s, "job/f", "abc")
}

// testRace has several writers for each name; one content must win, and all its writers must succeed.
func testRace(t *testing.T, s checkpoint.Store) {
	const writers, names = 8, 20
	var wg sync.WaitGroup
	for n := range names {
		won := make([]error, writers)
		for w := range writers {
			wg.Go(func() {
				_, won[w] = s.Create(context.Background(), fmt.Sprintf("job/%d/f", n), []byte{byte(w % 2)})
			})
		}
		wg.Wait()
		f, err := s.Open(context.Background(), fmt.Sprintf("job/%d/f", n))
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(f)
		if err := errors.Join(err, f.Close()); err != nil || len(content) != 1 {
			t.Fatalf("the winner wrote %v, %v", content, err)
		}
		for w, err := range won {
			// Writer w has written the byte w%2. It must have succeeded if that byte is stored, and
			// have got ErrExists otherwise.
			if winner := byte(w%2) == content[0]; winner && err != nil || !winner && !errors.Is(err, checkpoint.ErrExists) {
				t.Fatalf("writer %d (winner: %v) got %v", w, winner, err)
			}
		}
	}
}

// testNames checks that the methods reject invalid names. ErrNotFound does not count as a
// rejection, because it means that the store has looked the name up.
func testNames(t *testing.T, s checkpoint.Store) {
	ctx, path := context.Background(), filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"", "/", "/etc/passwd", "..", "a/../b", "a/./b", "a//b", "a/", ".tmp/a", "a\\b", "a b", "ü", "a\x00",
	} {
		_, created := s.Create(ctx, name, nil)
		_, linked := s.CreateFrom(ctx, name, path)
		_, opened := s.Open(ctx, name)
		_, listed := s.List(ctx, name)
		for what, err := range map[string]error{"Create": created, "CreateFrom": linked, "Open": opened, "List": listed,
			"Remove": s.Remove(ctx, name), "Fetch": s.Fetch(ctx, record.Blob{Name: name}, path+"-2")} {
			if err == nil || errors.Is(err, checkpoint.ErrNotFound) {
				t.Errorf("%s accepts the name %q (%v)", what, name, err)
			}
		}
	}
}

// testListRemove checks that List is sorted and matches whole path elements, so that "job" does not
// list "job2/x". It also checks that Remove can be repeated, that a removed name can be used again,
// and that Sweep leaves complete files alone.
func testListRemove(t *testing.T, s checkpoint.Store) {
	ctx := context.Background()
	list := func(folder string, want ...string) {
		t.Helper()
		if got, err := s.List(ctx, folder); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s lists as %v (%v), want %v", folder, got, err, want)
		}
	}
	list("job")
	for _, name := range []string{"job/b", "job/a/2", "job/a/1", "job2/x", "jo/y"} {
		create(t, s, name, name)
	}
	list("job", "job/a/1", "job/a/2", "job/b")
	for range 2 {
		if err := s.Remove(ctx, "job/a/2"); err != nil {
			t.Fatal(err)
		}
		list("job", "job/a/1", "job/b")
	}
	create(t, s, "job/a/2", "again")
	for _, name := range []string{"job/a/1", "job/a/2"} {
		if err := s.Remove(ctx, name); err != nil {
			t.Fatal(err)
		}
	}
	list("job/a")
	create(t, s, "job/a/1", "after the folder was empty")
	if err := s.Sweep(ctx, "job", time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	list("job", "job/a/1", "job/b")
}

// testRacingRemovers empties directories from several goroutines at once. No removal may fail.
func testRacingRemovers(t *testing.T, s checkpoint.Store) {
	const folders, files = 20, 4
	for f := range folders {
		for n := range files {
			create(t, s, fmt.Sprintf("job/%d/%d", f, n), "abc")
		}
		var wg sync.WaitGroup
		for n := range files {
			wg.Go(func() {
				if err := s.Remove(context.Background(), fmt.Sprintf("job/%d/%d", f, n)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	}
	if left, err := s.List(context.Background(), "job"); err != nil || len(left) > 0 {
		t.Errorf("left are %v, %v", left, err)
	}
}

// testFetch checks that Fetch never replaces a local file, and that it leaves no file behind if the
// size or the digest is wrong.
func testFetch(t *testing.T, s checkpoint.Store) {
	ctx, dir := context.Background(), t.TempDir()
	good := create(t, s, "job/f", "abc")
	path := filepath.Join(dir, "f")
	if err := s.Fetch(ctx, good, path); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != "abc" {
		t.Fatalf("fetched %q, %v", got, err)
	}
	if err := s.Fetch(ctx, good, path); err == nil {
		t.Fatal("a file was fetched over another")
	}
	for name, bad := range map[string]record.Blob{
		"size": {Name: "job/f", Size: 4, Digest: good.Digest}, "digest": {Name: "job/f", Size: 3, Digest: digests[""]},
	} {
		var corrupt *checkpoint.CorruptError
		at := filepath.Join(dir, name)
		if err := s.Fetch(ctx, bad, at); !errors.As(err, &corrupt) || corrupt.File != "job/f" {
			t.Errorf("wrong %s: %v, want CorruptError naming job/f", name, err)
		}
		if _, err := os.Stat(at); err == nil {
			t.Errorf("wrong %s: the file is there nevertheless", name)
		}
	}
	if err := s.Fetch(ctx, record.Blob{Name: "job/none"}, filepath.Join(dir, "none")); !errors.Is(err,
		checkpoint.ErrNotFound) {
		t.Errorf("fetching what is not there: %v, want ErrNotFound", err)
	}
}

// testParts checks reads of byte ranges through OpenAt, including those that pass the end of the
// file.
func testParts(t *testing.T, s checkpoint.Store) {
	create(t, s, "job/f", "abcdef")
	f, err := s.OpenAt(context.Background(), "job/f")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, c := range []struct {
		at   int64
		size int
		want string
	}{{0, 2, "ab"}, {2, 3, "cde"}, {4, 2, "ef"}, {4, 5, "ef"}, {6, 1, ""}, {9, 1, ""}} {
		got := make([]byte, c.size)
		n, err := f.ReadAt(got, c.at)
		// As for any io.ReaderAt, a short read must return io.EOF, and a full read may return it.
		if whole := n == c.size; string(got[:n]) != c.want || err != nil && !errors.Is(err, io.EOF) || err == nil && !whole {
			t.Errorf("%d bytes at %d are %q, %v, want %q", c.size, c.at, got[:n], err, c.want)
		}
	}
	if _, err := s.OpenAt(context.Background(), "job/none"); !errors.Is(err, checkpoint.ErrNotFound) {
		t.Errorf("opening what is not there: %v, want ErrNotFound", err)
	}
}

// testLink checks that a store either links a file on the caller's disk, or reports that it cannot.
// A store that links must also detect a wrong size and a missing file.
func testLink(t *testing.T, s checkpoint.Store) {
	ctx, dir := context.Background(), t.TempDir()
	good := create(t, s, "job/f", "abc")
	path := filepath.Join(dir, "f")
	done, err := s.Link(ctx, good, path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(path)
	if done != (err == nil && string(got) == "abc") {
		t.Fatalf("linked %v: %q, %v", done, got, err)
	}
	if !done {
		return
	}
	var corrupt *checkpoint.CorruptError
	at := filepath.Join(dir, "short")
	if _, err := s.Link(ctx, record.Blob{Name: "job/f", Size: 4, Digest: good.Digest}, at); !errors.As(err, &corrupt) ||
		corrupt.File != "job/f" {
		t.Errorf("wrong size: %v, want CorruptError naming job/f", err)
	}
	if _, err := os.Stat(at); err == nil {
		t.Error("wrong size: the file is there nevertheless")
	}
	if _, err := s.Link(ctx, record.Blob{Name: "job/none"}, filepath.Join(dir, "none")); !errors.Is(err,
		checkpoint.ErrNotFound) {
		t.Errorf("linking what is not there: %v, want ErrNotFound", err)
	}
}

func testCancelled(t *testing.T, s checkpoint.Store) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := s.Create(ctx, "job/f", []byte("abc")); !errors.Is(err, context.Canceled) {
		t.Errorf("Create answers %v after the context was cancelled", err)
	}
}
