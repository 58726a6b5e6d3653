package textfile

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func TestDecode(t *testing.T) {
	for data, want := range map[string]string{
		"":                         "",
		"\ufeff\ufeffa\r\nb\nc":    "a\nb\nc",
		"a\rb\r":                   "a\nb\n",
		"a\rb\n":                   "a\rb\n",
		"M\xfcller":                "M\xfcller",
		"a\n\x00\x07\ufffd":        "a\n\x00\x07\ufffd",
		"\xff\xfe\xfd\xff":         "\ufffd",
		"\xff\xfe\xfc\x00":         "ü",
		"\xfe\xff\xd8\x3d\xde\x00": "😀",
	} {
		if got, err := Decode([]byte(data)); err != nil || string(got) != want {
			t.Errorf("Decode(%q) = %q, %v, want %q", data, got, err, want)
		}
	}
	for data, want := range map[string]string{
		"\xff\xfe\x00\x00a\x00\x00\x00": "UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a": "UTF-32",
		"{\x00}\x00":                    "UTF-16 without a byte order mark",
		"\x00{\x00}":                    "UTF-16 without a byte order mark",
	} {
		if _, err := Decode([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Decode(%q): error %v, want %q", data, err, want)
		}
		if text, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(data)))); err == nil {
			t.Errorf("a stream of %q gives %q", data, text)
		}
	}
}

func TestReadStopsAfterTheLimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(name, []byte("0123456789"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(name, 3); err != nil || string(got) != "0123" {
		t.Errorf("got %q, %v", got, err)
	}
}
