package sqleval

import (
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

var listKeys = []string{`["a","é",""]`, `[7,0,123456]`, `[["a"],-7,"b",1]`}

// compareParts checks readPart against the general reader. It returns how many parts readPart has read.
func compareParts(t *testing.T, key string) (count int) {
	for _, typ := range []types.Type{types.Of(types.String), types.Of(types.BigInt)} {
		for index := range 4 {
			got := &fast.Register{Type: Storage(typ)}
			if !readPart(got, []byte(key), index) {
				continue
			}

			count++
			want, err := parse(follow(row.OfString(key), step{index: index}), typ)
			if err != nil || want.IsNull() || got.Value != want {
				t.Errorf("part %d of %q as %s is %v, want %v, %v", index, key, typ, got.Value, want, err)
			}
		}
	}
	return count
}

func TestPartsOfKeysAreReadInPlace(t *testing.T) {
	for _, key := range listKeys {
		if count := compareParts(t, key); count != 3 {
			t.Errorf("%d parts of %s are read in place, want 3", count, key)
		}
		for _, edited := range edits(key) {
			compareParts(t, edited)
		}
	}
}

func FuzzPartsOfKeys(f *testing.F) {
	for _, key := range listKeys {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) { compareParts(t, key) })
}
