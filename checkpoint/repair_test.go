package checkpoint

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
)

func TestGoldenVersionsOfARepair(t *testing.T) {
	for _, name := range []string{"repair-manifest-8.json", "repair-manifest-9.json", "repair-manifest-10.json"} {
		manifest, _ := os.ReadFile("testdata/" + name) // Decode refuses no content
		m, err := Decode(manifest)
		if err != nil {
			t.Fatal(err)
		}
		again, err := m.Encode()
		if !bytes.Equal(again, manifest) || !m.Written.HasEnds() || m.Repair.KeptState().Name == "" {
			t.Errorf("the manifest is written as %s (%v)", again, err)
		}
	}

	savepoint, _ := os.ReadFile("testdata/repair-savepoint-7.json")
	s, err := DecodeSavepoint(savepoint)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := s.Encode(); !bytes.Equal(again, savepoint) || !s.Written.HasEnds() {
		t.Errorf("the savepoint is written as %s (%v)", again, err)
	}

	for name, d := range map[string]document{
		"rebuild-v1.json": new(Rebuild), "repaired-v1.json": new(Repair), "time-marks-v1.json": new(notedList[TimeMark]),
		"rebuild-v2.json": new(Rebuild), "repaired-v2.json": new(Repair),
		"rebuild-v3.json": new(Rebuild), "repaired-v3.json": new(Repair), "rollback-v3.json": new(Rollback),
		"unsorted-ranges-v1.json": new(notedList[UnsortedRange]), "rebuild-v5.json": new(Rebuild),
	} {
		content, _ := os.ReadFile("testdata/" + name)
		if err := decodeDocument(content, d); err != nil {
			t.Fatal(name, err)
		}
		if again, err := encodeDocument(d); !bytes.Equal(again, content) {
			t.Errorf("%s is written as %s (%v)", name, again, err)
		}
	}
}

// A release obeys a rollback request only if it can read the last manifest.
func TestWrittenNeedsNoNewVersion(t *testing.T) {
	released, _ := os.ReadFile("testdata/manifest-v3.json")
	m, err := Decode(released)
	if err != nil {
		t.Fatal(err)
	}
	m.Written = &Written{Revision: "r"}
	content, _ := m.Encode()

	var before, after struct {
		Version  int
		Manifest map[string]any
	}
	_, _ = json.Unmarshal(released, &before), json.Unmarshal(content, &after)
	if after.Version != plainVersion || len(after.Manifest) != len(before.Manifest) {
		t.Errorf("the manifest is written as %s", content)
	}
}

func TestTheStoredFormOfACatchUp(t *testing.T) {
	for stored, want := range map[string]CatchUp{"reading": CatchingUp, "done": CaughtUp, "later": ""} {
		var r Repair
		err := strict([]byte(`{"id":"r","phase":"correcting","catch_up":"`+stored+`"}`), &r)
		if err != nil || (r.validate() == nil) != (want != "") || want != "" && r.CatchUp != want {
			t.Errorf("%s is read as %q (%v, %v)", stored, r.CatchUp, err, r.validate())
		}
	}
}
