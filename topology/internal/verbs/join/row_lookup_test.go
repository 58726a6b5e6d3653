package join

import (
	"reflect"
	"testing"
)

func TestAStoredLookupThatIsCutShortIsRefused(t *testing.T) {
	want := rowLookup{time: 7, found: []byte("right"), waiting: []byte("left"), final: true}
	stored := want.append(nil)
	if got, err := readRowLookup(stored); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, %v", got, err)
	}
	for size := range timeSize + 1 {
		if _, err := readRowLookup(stored[:size]); err == nil {
			t.Errorf("%d bytes were accepted", size)
		}
	}
}
