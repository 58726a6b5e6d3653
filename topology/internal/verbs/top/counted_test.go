package top

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
)

func TestARowOfAReleaseIsStoredOnceAfterItsNextChange(t *testing.T) {
	o, text := leastText(t), []byte(`"abc"`)
	tree := func() *btree.Tree { return o.handler.tree.SelectKey(0, []byte("k"), nil) }
	must(t, tree().Put(btree.Entry{Key: text, Value: []byte("\x03" + `"abc"`)}))

	for _, want := range []string{"\x00\x02\x05", "\x00\x01\x05", ""} {
		applyChange(t, o, change.Append(nil, text, nil))
		got, _, err := tree().Get(text)
		if err != nil || string(got) != want {
			t.Fatalf("the entry is %q, want %q; error %v", got, want, err)
		}
	}
}

func FuzzCountedRow(f *testing.F) {
	for _, value := range []string{"", "\x00", "\x01", "\x01\x00", "\x01row", "\x00\x01\x03", "\x00\x01\x09"} {
		f.Add([]byte("a row"), []byte(value))
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		count, text, err := latest.ReadCounted(btree.Entry{Key: key, Value: value})
		if err != nil {
			return
		}
		n, again, err := latest.ReadCounted(btree.Entry{Key: key, Value: latest.AppendCounted(nil, key, text, count)})
		if err != nil || n != count || !bytes.Equal(again, text) {
			t.Errorf("%d of %q become %d of %q; error %v", count, text, n, again, err)
		}
	})
}
