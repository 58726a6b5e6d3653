package checkpoint_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/weirstream/weir/checkpoint"
)

func TestGoldenVersionsWithTableFiles(t *testing.T) {
	manifest, _ := os.ReadFile("testdata/table-files-manifest-7.json") // Decode refuses no content
	m, err := checkpoint.Decode(manifest)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := m.Encode(); !bytes.Equal(again, manifest) || len(m.Blobs()) != 1 {
		t.Errorf("the manifest has the files %v, and is written as %s (%v)", m.Blobs(), again, err)
	}
	savepoint, _ := os.ReadFile("testdata/table-files-savepoint-6.json")
	s, err := checkpoint.DecodeSavepoint(savepoint)
	if err != nil {
		t.Fatal(err)
	}
	files, _ := s.Size()
	if again, err := s.Encode(); !bytes.Equal(again, savepoint) || files != 1 {
		t.Errorf("the savepoint has %d files, and is written as %s (%v)", files, again, err)
	}
}
