package textfile

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"
)

func TestDecode(t *testing.T) {
	for data, want := range map[string]string{
		"":                         "",
		"\ufeff\ufeffa\r\nb\nc":    "a\nb\nc",
		"a\rb\r":                   "a\nb\n",
		"a\rb\n":                   "a\rb\n",
		"M\xfcller":                "M\xfcller",
		"\x00\x00\x00\x00\x07{}\n": "\x00\x00\x00\x00\x07{}\n",
		"\xff\xfe\xfc\x00":         "ü",
		"\xfe\xff\xd8\x3d\xde\x00": "😀",
		"{\x00}\x00\r\x00\n\x00":   "{}\n",
		"\x00{\x00}":               "{}",
	} {
		if got, err := Decode([]byte(data)); err != nil || string(got) != want {
			t.Errorf("Decode(%q) = %q, %v, want %q", data, got, err, want)
		}
	}
	for data, want := range map[string]string{
		"\xff\xfe\x00\x00a\x00\x00\x00": "UTF-32",
		"\xff\xfea\x00\n\x00b":          "line 2 is not valid UTF-16",
		"\xff\xfe\x3d\xd8":              "line 1 is not valid UTF-16",
		"\xff\xfe\x3d\xd8a\x00":         "line 1 is not valid UTF-16",
	} {
		if _, err := Decode([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Decode(%q): error %v, want %q", data, err, want)
		}
	}
}

func TestUTF16RoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := "a" + strings.ReplaceAll(rapid.String().Draw(t, "text"), "\r", "")
		order := rapid.SampledFrom([]binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian}).Draw(t, "order")
		var data []byte
		for _, u := range utf16.Encode([]rune(byteOrderMark + strings.ReplaceAll(want, "\n", "\r\n"))) {
			data = order.AppendUint16(data, u)
		}
		if got, err := Decode(data); err != nil || string(got) != want {
			t.Fatalf("got %q, %v, want %q", got, err, want)
		}
	})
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
