package checkpoint

import (
	"bytes"
	"os"
	"testing"
)

// A release refuses a member that it does not know, and must read the last manifest for a rollback.
func TestAManifestKeepsATimeThatIsAheadOutsideItsPositions(t *testing.T) {
	released, _ := os.ReadFile("testdata/manifest-v5.json") // Decode refuses no content
	m, err := Decode(released)
	if err != nil {
		t.Fatal(err)
	}
	m.Positions[0].Clock.Ahead = 1767225600000

	content, err := m.Encode()
	golden, _ := os.ReadFile("testdata/ahead-manifest-5.json")
	if !bytes.Equal(content, golden) || bytes.Contains(content, []byte("ahead")) {
		t.Fatalf("the manifest is written as %s (%v)", content, err)
	}
	if read, err := Decode(golden); err != nil || read.Positions[0] != m.Positions[0] || read.Written != nil {
		t.Errorf("the manifest is read as %+v (%v)", read, err)
	}
}

func TestASavepointWithATimeThatIsAheadHasANewVersion(t *testing.T) {
	released, _ := os.ReadFile("testdata/savepoint-v3.json")
	s, err := DecodeSavepoint(released)
	if err != nil {
		t.Fatal(err)
	}
	s.Positions[0].Clock.Ahead = 5

	content, _ := s.Encode()
	if !bytes.HasPrefix(content, []byte(`{"version":7,`)) || !bytes.Contains(content, []byte(`"ahead":5`)) {
		t.Errorf("the savepoint is written as %s", content)
	}
	if read, err := DecodeSavepoint(content); err != nil || read.Positions[0] != s.Positions[0] {
		t.Errorf("the savepoint is read as %+v (%v)", read, err)
	}
}
