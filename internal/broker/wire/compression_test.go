package wire

import (
	"bytes"
	"errors"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// TestASmallFrameWithALargeWindow is what a broker makes that compresses by itself: it does not know how much comes.
func TestASmallFrameWithALargeWindow(t *testing.T) {
	const text = "a witness has some hundred bytes"
	var frame bytes.Buffer
	w, err := zstd.NewWriter(&frame, zstd.WithWindowSize(2<<20))
	if err != nil {
		t.Fatal(err)
	}
	_, first := w.Write([]byte(text[:9]))
	flushed := w.Flush() // which ends a block, so that the frame begins before its size is known
	_, second := w.Write([]byte(text[9:]))
	if err := errors.Join(first, flushed, second, w.Close()); err != nil {
		t.Fatal(err)
	}
	got, err := (&Decompressor{Limit: 1 << 20}).decompress(ZSTD, frame.Bytes())
	if err != nil || string(got) != text {
		t.Errorf("%q, %v", got, err)
	}
}
