package checkpoint

import (
	"bytes"
	"os"
	"testing"
)

func TestGoldenLateness(t *testing.T) {
	content, _ := os.ReadFile("testdata/lateness-manifest-9.json") // Decode refuses no content
	m, err := Decode(content)
	if err != nil {
		t.Fatal(err)
	}
	if m.Written.Lateness != (Lateness{Late: 3, Read: 900}) ||
		m.Repair.Doubts != (Doubts{Late: 40, Expected: 2, Redriven: true}) {
		t.Errorf("the manifest has %+v and %+v", m.Written.Lateness, m.Repair.Doubts)
	}
	if again, err := m.Encode(); !bytes.Equal(again, content) {
		t.Errorf("the manifest is written as %s (%v)", again, err)
	}

	m.Repair = nil
	if m.version() >= RepairManifestVersion {
		t.Errorf("late records need version %d, so an earlier release could not roll back", m.version())
	}
}
