package spill

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
)

func TestSorterMergesItsRuns(t *testing.T) {
	const count = 30_000
	item := func(i int) Item { return Item{fmt.Appendf(nil, "%05d", i), bytes.Repeat([]byte{byte(i)}, i%2000)} }
	s := NewSorter(t.TempDir())
	for _, i := range rand.New(rand.NewPCG(1, 0)).Perm(count) {
		if err := s.Add(item(i)); err != nil {
			t.Fatal(err)
		}
	}

	seen := 0
	err := s.Drain(func(got Item) error {
		if want := item(seen); !bytes.Equal(got.Key, want.Key) || !bytes.Equal(got.Value, want.Value) {
			return fmt.Errorf("got the key %s with %d bytes", got.Key, len(got.Value))
		}
		seen++
		return nil
	})
	if err != nil || seen != count || len(s.runs) < 3 {
		t.Errorf("after %d items from %d runs: %v", seen, len(s.runs), err)
	}
	if files, _ := os.ReadDir(s.file.Dir); len(files) > 0 || !errors.Is(s.file.file.Close(), os.ErrClosed) {
		t.Error("the file is left")
	}
}
