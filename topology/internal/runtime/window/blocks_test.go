package window

import (
	"bytes"
	"testing"
)

// concatenating gives a block a byte for each byte of its panes.
type concatenating struct{ Contents }

func (concatenating) MergeCells(dst, src []byte) ([]byte, error) { return append(dst, src...), nil }

func cacheWithPanes(t *testing.T, key []byte, panes int64, cell []byte, limit int) *blockCache {
	b := newBlockCache(concatenating{}, Spec{Size: panes, Every: 1}, nil)
	b.limit = limit
	b.byKey[string(key)] = &keyBlocks{cells: map[blockID][]byte{}, closed: -1}
	for last := range panes {
		if err := b.add(key, last, cell); err != nil || b.bytes > limit {
			t.Fatalf("the blocks have %d bytes, and the error is %v", b.bytes, err)
		}
	}
	return b
}

func TestAWindowMergesFewBlocks(t *testing.T) {
	const panes = 4000
	key := []byte("k")
	b := cacheWithPanes(t, key, panes, []byte{1}, 1<<20)
	for window := range int64(panes) {
		var cells, merged int64
		if k := b.advance(key, window); k != nil {
			_ = b.each(k, func(cell []byte) error {
				cells++
				merged += int64(len(cell))
				return nil
			})
		}
		if want := panes - firstBlocked(window); merged != want || cells > 24 {
			t.Fatalf("window %d has %d panes in %d cells, want %d in at most 24", window, merged, cells, want)
		}
	}
	if b.bytes != 0 || len(b.byKey) != 0 {
		t.Errorf("%d bytes and %d keys remain", b.bytes, len(b.byKey))
	}
}

func TestAKeyLosesBlocksThatDoNotFit(t *testing.T) {
	key := []byte("k")
	b := cacheWithPanes(t, key, 100, bytes.Repeat(key, 100), 5000)
	if b.advance(key, 0) != nil || b.bytes != 0 {
		t.Errorf("the key keeps blocks of %d bytes", b.bytes)
	}
}
