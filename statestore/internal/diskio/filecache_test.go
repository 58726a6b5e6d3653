package diskio

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestOpenFilesAreBounded over all databases, while each file can be read at any time.
func TestOpenFilesAreBounded(t *testing.T) {
	const most, readers, number = 8, 4, 30
	open := NewFileCache(most)
	var all [][]*LazyFile
	for range 2 {
		dir := t.TempDir()
		var v []*LazyFile
		for n := range byte(number) {
			path := filepath.Join(dir, fmt.Sprint(n))
			v = append(v, open.File(vfs.Default, path))
			if err := os.WriteFile(path, []byte{n}, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		all = append(all, v)
	}
	var reading sync.WaitGroup
	for range readers {
		reading.Go(func() {
			for range 5000 {
				v, n, b := all[rand.IntN(len(all))], rand.Uint64N(number), []byte{number}
				if _, err := v[n].ReadAt(b, 0); err != nil || b[0] != byte(n) {
					t.Errorf("file %d has %d, %v", n, b[0], err)
				}
			}
		})
	}
	reading.Wait()
	if got := openIn(all); got != most {
		t.Errorf("%d files are open, want %d", got, most)
	}
	for _, f := range slices.Concat(all...) {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
	if got := openIn(all); got > 0 {
		t.Errorf("%d files are open in the end", got)
	}
}

func openIn(all [][]*LazyFile) (open int) {
	for _, v := range all {
		for _, f := range v {
			if f.file != nil {
				open++
			}
		}
	}
	return open
}
