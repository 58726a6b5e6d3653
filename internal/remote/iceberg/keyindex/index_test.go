package keyindex

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
)

// The file has two runs. Key 7 fills several blocks, as in an adopted table with duplicates.
func TestFindAgreesWithAScan(t *testing.T) {
	dir := t.TempDir()
	x := New(dir)
	if err := x.SetKey([]ice.NestedField{{ID: 1, Name: "id", Type: ice.Int64Type{}, Required: true}}); err != nil {
		t.Fatal(err)
	}
	dice, ids := rand.New(rand.NewPCG(1, 2)), make([]int64, runEntries+3000)
	var file bytes.Buffer
	w := x.layout.NewWriter(nil)
	w.Begin(&file)
	for i := range ids {
		ids[i] = dice.Int64N(1 << 19)
		if i%300 == 0 {
			ids[i] = 7
		}
		if err := w.Add(parquetfile.Pack(nil, parquet.Row{parquet.Int64Value(ids[i]).Level(0, 0, 0)})); err != nil {
			t.Fatal(err)
		}
	}
	_, err := w.End()
	if err := errors.Join(err, x.Add("f", bytes.NewReader(file.Bytes()), int64(file.Len()))); err != nil {
		t.Fatal(err)
	}

	for _, count := range []int{1, 100, 50_000} {
		wanted := map[int64]bool{7: true}
		for len(wanted) < count {
			wanted[dice.Int64N(1<<19)] = true
		}
		var keys []Hash
		for id := range wanted {
			keys = append(keys, x.Hash(parquet.Row{parquet.Int32Value(int32(id))}))
		}
		slices.SortFunc(keys, Compare)
		var got, want []uint32
		for position, id := range ids {
			if wanted[id] {
				want = append(want, uint32(position))
			}
		}
		err := x.Find("f", keys, func(position uint32) { got = append(got, position) })
		if err != nil || !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			t.Errorf("%d keys: got %d positions (%v), want %d", count, len(got), err, len(want))
		}
	}

	x.Retain(func(string) bool { return false })
	if left, _ := os.ReadDir(dir); len(left) > 0 || x.Has("f") {
		t.Errorf("%v is left", left)
	}
}
