package window

import "testing"

func TestOnlyTheWholeNameOfAPaneIsRead(t *testing.T) {
	want := Pane{Key: []byte("k"), First: -1000, Last: 1000}
	key := want.appendKey(nil)
	for end := range len(key) + 1 {
		var got Pane
		ok := got.readName(key[:end])
		if ok != (end == len(key)) || ok && (got.First != want.First || got.Last != want.Last) {
			t.Errorf("%d of %d bytes give %d to %d, %t", end, len(key), got.First, got.Last, ok)
		}
	}
}
