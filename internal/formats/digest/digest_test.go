package digest

import (
	"testing"
)

// TestDigest compares with the test vectors of BLAKE3
// (https://github.com/BLAKE3-team/BLAKE3/blob/master/test_vectors/test_vectors.json), whose content
// is the numbers 0 to 250 again and again.
func TestDigest(t *testing.T) {
	for n, want := range map[int]string{
		0:      "af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
		1:      "2d3adedff11b61f14c886e35afa036736dcd87a74d27b5c1510225d0f592e213",
		1024:   "42214739f095a406f3fc83deb889744ac00df831c10daa55189b5d121c855af7",
		102400: "bc3e3d41a1146b069abffad3c0d44860cf664390afce4d9661f7902e7943e085",
	} {
		content := make([]byte, n)
		for i := range content {
			content[i] = byte(i % 251)
		}
		h := New()
		for rest := content; len(rest) > 0; { // in pieces, as files are read
			piece := min(len(rest), 7000)
			_, _ = h.Write(rest[:piece])
			rest = rest[piece:]
		}
		if of, in := Of(content), Hex(h); of != want || in != want || !Valid(of) {
			t.Errorf("%d bytes: %s at once, %s in pieces, want %s", n, of, in, want)
		}
	}
	rest := Of(nil)[2:]
	for _, text := range []string{"", rest, "AF" + rest, "ag" + rest, "é" + rest, "af" + rest + "0", "af" + rest + "\n"} {
		if Valid(text) {
			t.Errorf("%q is a digest", text)
		}
	}
}

func BenchmarkDigest(b *testing.B) {
	piece, h := make([]byte, 64<<10), New()
	b.SetBytes(int64(len(piece)))
	for b.Loop() {
		_, _ = h.Write(piece)
	}
}
