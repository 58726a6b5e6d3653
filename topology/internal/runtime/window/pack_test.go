package window

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/topology/verb"
)

// FuzzPack checks that a pack is either refused or rewritten to the same bytes.
func FuzzPack(f *testing.F) {
	whole := append(appendPaneHeader(make([]byte, packHeader), &Pane{First: -3, Last: 4}, 2), 7, 8)
	for size := range len(whole) + 1 {
		f.Add(whole[:size])
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		same, err := pack(stored).rewrite(func(dst, cell []byte) ([]byte, error) { return append(dst, cell...), nil })
		if _, _, unpackErr := unpack(verb.Entry{Value: stored}); (unpackErr == nil) != (err == nil) {
			t.Fatalf("%x is rewritten with the error %v, and unpacked with %v", stored, err, unpackErr)
		}
		_, _, findErr := pack(stored).find(&Pane{First: -3, Last: 4})
		if err == nil && (findErr != nil || !bytes.Equal(same, stored)) {
			t.Fatalf("%x is rewritten to %x, and a search has the error %v", stored, same, findErr)
		}
	})
}
