package snapfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"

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
	if err := errors.Join(w.WriteCompressed(&b, frameGroups, fill), w.WriteFile(&a, frameGroups, fill)); err != nil {
		t.Fatal(err)
	}
	return a.Bytes(), b.Bytes()
}

func TestFramesHoldTheBlocksOfAPlainFile(t *testing.T) {
	codecs := map[byte]bool{}
	for _, size := range [][2]int{{0, 0}, {5000, 0}, {100_000, frameTarget}, {10, maxCompressed}} {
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
	if len(codecs) != 3 {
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
	f.Add(append([]byte{s2Frame}, s2.Encode(nil, plain[fileHeader:])...))
	f.Add([]byte{s2Frame, 0xff, 0xff, 0xff, 0xff, 7})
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

func BenchmarkWriteCompressed(b *testing.B) {
	for _, n := range []int{50_000, 1_000_000} {
		b.Run(fmt.Sprint(n, " rows"), func(b *testing.B) {
			fill := rows(n, 0)
			plain, compressed := bothVersions(b, fill)
			b.SetBytes(int64(len(plain)))
			var w Writer
			for b.Loop() {
				if err := w.WriteCompressed(io.Discard, frameGroups, fill); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(len(plain))/float64(len(compressed)), "ratio")
		})
	}
}
