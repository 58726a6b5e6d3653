package kafkastore

import (
	"bytes"
	"os"
	"reflect"
	"testing"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

func inlineEntry() *entry {
	content := []byte("abc")
	blob := record.Blob{Name: "job/rollbacks/request.json", Size: 3, Digest: digest.Of(content)}
	return &entry{Blob: blob, topic: id{1, 2}, at: 300, inline: content}
}

func chunkedEntry() *entry {
	blob := record.Blob{Name: "job/shared/run/state", Size: 2*chunkSize + 1, Digest: digest.Of(nil)}
	return &entry{
		Blob: blob, topic: id{1, 2}, at: 70000, sharedEnd: 301, upload: id{3, 4}, partition: 7,
		offsets: []int64{1 << 33, 1<<33 - 1, 1<<33 + 200},
	}
}

// golden reads a file of format 1. These files never change.
func golden(t testing.TB, name string) []byte {
	content, err := os.ReadFile("testdata/" + name + "-1.bin")
	must(t, err)
	return content
}

func TestGoldenEntries(t *testing.T) {
	for name, want := range map[string]*entry{"entry-inline": inlineEntry(), "entry-chunked": chunkedEntry()} {
		value := golden(t, name)
		if got, err := decodeEntry(value); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %+v (%v), want %+v", name, got, err, want)
		}
		if !bytes.Equal(want.encode(), value) {
			t.Errorf("the encoding of %s has changed", name)
		}
		for size := range value {
			if _, err := decodeEntry(value[:size]); err == nil {
				t.Errorf("the first %d bytes of %s are accepted", size, name)
			}
		}
	}
}

func TestGoldenChunks(t *testing.T) {
	codec, err := newChunkCodec()
	must(t, err)
	for name, want := range map[string][]byte{"chunk-raw": []byte("abc"), "chunk-zstd": bytes.Repeat([]byte("abc"), 999)} {
		if got, err := codec.decode(golden(t, name), len(want)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is %q (%v)", name, got, err)
		}
	}
	if got := chunkKey(id{3, 4}, 258); !bytes.Equal(got, []byte{3, 4, 18: 1, 19: 2}) {
		t.Errorf("the key of a chunk is %x", got)
	}
}

func TestPartitionsOfNames(t *testing.T) {
	for name, want := range map[string]int32{
		"j/savepoints/a/savepoint.json": 0, "j/savepoints/shared/savepoint.json": 0, "j/upgrades/000001.json": 0,
		"shared/notes/files/ab": 0, "chk-1/rollbacks/request.json": 0, "j/revisions/v1-1-a": 0, "j/new/kind": 0,
		"j/shared/run/f": 1, "j/chk-1-run/manifest.json": 1, "j/pins/chk/1-token": 1, "j/savepoints/a/token/f": 1,
	} {
		if got := partitionOf(name); got != want {
			t.Errorf("%s is in partition %d, want %d", name, got, want)
		}
	}
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add(golden(f, "entry-inline"))
	f.Add(golden(f, "entry-chunked"))
	f.Fuzz(func(t *testing.T, value []byte) {
		e, err := decodeEntry(value)
		if err != nil {
			return
		}
		if int64(len(e.inline)) != e.Size && len(e.offsets) != chunkCount(e.Size) {
			t.Fatalf("%+v does not cover its size", e)
		}
		if again, err := decodeEntry(e.encode()); err != nil || !reflect.DeepEqual(again, e) {
			t.Fatalf("%+v comes back as %+v (%v)", e, again, err)
		}
	})
}
