package statestore

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestOpenFilesAreBounded over all databases, while each file can be read at any time.
func TestOpenFilesAreBounded(t *testing.T) {
	const most, readers, number = 8, 4, 30
	open := newOpenFiles(most)
	var all []*valueFiles
	for range 2 {
		dir := t.TempDir()
		for n := range byte(number) {
			if err := os.WriteFile(filepath.Join(dir, valuesFile(uint64(n))), []byte{n}, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		v, err := openValues(vfs.Default, dir, 1, open, nil)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, v)
	}
	var reading sync.WaitGroup
	for range readers {
		reading.Go(func() {
			for range 5000 {
				v, n, b := all[rand.IntN(len(all))], rand.Uint64N(number), []byte{number}
				if _, err := v.files[n].ReadAt(b, 0); err != nil || b[0] != byte(n) {
					t.Errorf("file %d has %d, %v", n, b[0], err)
				}
			}
		})
	}
	reading.Wait()
	if got := openIn(all); got != most {
		t.Errorf("%d files are open, want %d", got, most)
	}
	for _, v := range all {
		if err := v.close(); err != nil {
			t.Error(err)
		}
	}
	if got := openIn(all); got > 0 {
		t.Errorf("%d files are open in the end", got)
	}
}

func openIn(all []*valueFiles) (open int) {
	for _, v := range all {
		for _, f := range v.files {
			if f.file != nil {
				open++
			}
		}
	}
	return open
}
