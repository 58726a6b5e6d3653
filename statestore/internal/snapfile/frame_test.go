package snapfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

const frameGroups = 128

// rows returns a function that adds the same n rows at each call, and then a value of last bytes.
func rows(n, last int) func(*Writer) error {
	random := rand.New(rand.NewPCG(1, 1))
	var entries []Entry
	for i := range n {
		entries = append(entries, Entry{
			Table: "rows", Group: record.KeyGroup(i * frameGroups / n), Key: fmt.Appendf(nil, `{"id":%d}`, random.IntN(1e7)),
			Value: fmt.Appendf(nil, `{"buyer":%d,"cents":%d,"stage":"paid"}`, random.IntN(1e4), random.IntN(1e5)),
		})
	}
	entries = append(entries, Entry{Table: "large", Value: make([]byte, last)})
	return func(w *Writer) (err error) {
		for _, e := range entries {
			err = errors.Join(err, w.Append(e, blockTarget))
		}
		return err
	}
}

func bothVersions(t testing.TB, fill func(*Writer) error) (plain, compressed []byte) {
	var a, b bytes.Buffer
	var w Writer
	err := w.WriteCompressed(&b, frameGroups, NewAllowance(1), fill)
	if err := errors.Join(err, w.WriteFile(&a, frameGroups, fill)); err != nil {
		t.Fatal(err)
	}
	return a.Bytes(), b.Bytes()
}

func TestFramesHoldTheBlocksOfAPlainFile(t *testing.T) {
	codecs := map[byte]bool{}
	for _, size := range [][2]int{{0, 0}, {5000, 0}, {10_000, frameTarget}, {10, maxCompressed}} {
		plain, compressed := bothVersions(t, rows(size[0], size[1]))
		if size[0] >= 5000 && len(compressed) > len(plain)/3 {
			t.Errorf("%v: %d bytes became %d", size, len(plain), len(compressed))
		}
		copied, _ := bothVersions(t, func(w *Writer) error { return w.CopyBlocks(bytes.NewReader(compressed), frameGroups) })
		if !bytes.Equal(copied, plain) {
			t.Errorf("%v: the blocks differ", size)
		}

		rest := plain[fileHeader:]
		err := ReadPages(bytes.NewReader(compressed), frameGroups, 1, func(at Place, p Page) error {
			codecs[compressed[at.Offset+blockHeader]] = true
			again, err := CheckFrame(compressed[at.Offset:][:at.Size])
			if !bytes.Equal(again, p) || !bytes.HasPrefix(rest, p) {
				t.Fatalf("%v: the page at %+v differs: %v", size, at, err)
			}
			rest = rest[len(p):]
			return err
		})
		if err != nil || !endsFile(rest[blockHeader:]) {
			t.Errorf("%v: the pages lack %d bytes: %v", size, len(rest), err)
		}
	}
	if len(codecs) != 2 {
		t.Errorf("only the codecs %v were used", codecs)
	}
}

func TestDamagedFramesAreCorrupt(t *testing.T) {
	_, file := bothVersions(t, rows(10, 0))
	for at := fileHeader; at < len(file); at++ {
		flipped := bytes.Clone(file)
		flipped[at] ^= 1
		for _, damaged := range [][]byte{flipped, file[:at], slices.Concat(file, file[fileHeader:at+1])} {
			err := Read(bytes.NewReader(damaged), frameGroups, func(Entry) error { return nil })
			if !errors.Is(err, layout.ErrCorrupt) {
				t.Fatalf("damage at %d: %v", at, err)
			}
		}
	}
}

// FuzzFrames gives a valid checksum to any payload.
func FuzzFrames(f *testing.F) {
	plain, file := bothVersions(f, rows(10, 0))
	f.Add(file[fileHeader+blockHeader:])
	f.Add(append([]byte{plainFrame}, plain[fileHeader:]...))
	f.Fuzz(func(t *testing.T, payload []byte) {
		frame := binary.BigEndian.AppendUint32(nil, uint32(len(payload)))
		frame = append(binary.BigEndian.AppendUint32(frame, crc32.Checksum(payload, castagnoli)), payload...)
		read := Read(bytes.NewReader(slices.Concat(file[:fileHeader], frame)), frameGroups, func(Entry) error { return nil })
		_, checked := CheckFrame(frame)
		if read == nil && checked != nil || read != nil && !errors.Is(read, layout.ErrCorrupt) {
			t.Errorf("Read: %v; CheckFrame: %v", read, checked)
		}
	})
}

func TestCompressionKeepsToItsAllowance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		allowance := NewAllowance(1)
		compresses := func() bool {
			var file bytes.Buffer
			if err := new(Writer).WriteCompressed(&file, frameGroups, allowance, rows(0, coreRate/4*3)); err != nil {
				t.Fatal(err)
			}
			return file.Len() < coreRate/4
		}
		if !allowance.take(firstAllowance) || compresses() {
			t.Error("the first allowance is wrong")
		}
		time.Sleep(time.Second)
		if first, second := compresses(), compresses(); !first || second {
			t.Errorf("after a second, two files are compressed: %v and %v; want only the first", first, second)
		}
		time.Sleep(time.Hour)
		if !allowance.take(maxAllowance) || compresses() {
			t.Error("the allowance of an idle hour is wrong")
		}
	})
}
