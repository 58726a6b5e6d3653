package snapfile

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/statestore/internal/layout"
)

// merged returns a compressed file with the blocks of the given ones.
func merged(allowance *Allowance, files ...[]byte) ([]byte, error) {
	var out bytes.Buffer
	err := new(Writer).WriteCompressed(&out, frameGroups, allowance, func(w *Writer) (err error) {
		for _, file := range files {
			err = errors.Join(err, w.CopyBlocks(bytes.NewReader(file), frameGroups))
		}
		return err
	})
	return out.Bytes(), err
}

func entriesOf(t *testing.T, file []byte) (entries []string) {
	t.Helper()
	err := Read(bytes.NewReader(file), frameGroups, func(e Entry) error {
		entries = append(entries, e.Table+string(e.Key)+string(e.Value))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

func TestACopyKeepsTheEntriesInOrder(t *testing.T) {
	var files [][]byte
	for _, n := range []int{0, 3, 150, 700, 3000} {
		plain, compressed := bothVersions(t, rows(n, n))
		uncompressed, err := merged(new(Allowance), plain)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, plain, compressed, uncompressed)
	}

	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		var chosen [][]byte
		var want []string
		for range 5 {
			file := files[random.IntN(len(files))]
			chosen = append(chosen, file)
			want = append(want, entriesOf(t, file)...)
		}

		once, err := merged(NewAllowance(1), chosen...)
		twice, again := merged(NewAllowance(1), once)
		if err := errors.Join(err, again); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if !slices.Equal(entriesOf(t, once), want) || !slices.Equal(entriesOf(t, twice), want) {
			t.Fatalf("seed %d: the entries differ", seed)
		}
	}
}

func TestACopyCompressesOnlySmallFramesAgain(t *testing.T) {
	_, large := bothVersions(t, rows(700, 0))
	file, err := merged(new(Allowance), large, large) // it may compress nothing
	if err != nil || len(file) > 2*len(large) {
		t.Errorf("two files of %d bytes became %d: %v", len(large), len(file), err)
	}

	// Twenty rows are in the last frame of their file, and 200 have a small frame of their own.
	for _, c := range []struct{ rows, files int }{{20, 20}, {200, 5}} {
		_, small := bothVersions(t, rows(c.rows, 0))
		file, err = merged(NewAllowance(1), slices.Repeat([][]byte{small}, c.files)...)
		if err != nil || len(file) > 2*len(small) {
			t.Errorf("%d equal files of %d bytes became %d: %v", c.files, len(small), len(file), err)
		}
	}
}

func TestACopyFindsDamage(t *testing.T) {
	_, file := bothVersions(t, rows(700, 0))
	for at := fileHeader; at < len(file); at++ {
		flipped := bytes.Clone(file)
		flipped[at] ^= 1
		for _, damaged := range [][]byte{flipped, file[:at], slices.Concat(file, file[fileHeader:at+1])} {
			if _, err := merged(new(Allowance), damaged); !errors.Is(err, layout.ErrCorrupt) {
				t.Fatalf("damage at %d: %v", at, err)
			}
		}
	}
}
