package checkpoint

import (
	"reflect"
	"testing"

	"github.com/weirstream/weir/internal/formats/readmark"
)

func sampleMarks() readmark.List {
	return readmark.List{
		{Source: "in", Topic: "in", Since: documentTime, FirstEnd: 20, From: 12}, {Source: "in", Topic: "in", Partition: 1},
	}
}

func TestMarksMatchTheirGoldenFiles(t *testing.T) {
	m := lastingManifest()
	m.Marks = sampleMarks()
	checkGolden(t, "marks-manifest.json", m, (*Manifest).Encode, Decode)
	checkGolden(t, "marks-savepoint-9.json", &Savepoint{
		Name: "before", Job: "job", Checkpoint: 9, Groups: 128, Plan: []byte("{}"), Marks: sampleMarks(),
	}, (*Savepoint).Encode, DecodeSavepoint)
}

// An earlier release must read the last manifest to carry out a rollback. It takes the handles that it
// knows from the end of the list.
func TestMarksHideNothingFromAnEarlierRelease(t *testing.T) {
	m := lastingManifest()
	known := m.packed().States[len(m.States):]
	m.Marks = sampleMarks()
	if all := m.packed().States; !reflect.DeepEqual(all[len(all)-len(known):], known) || m.version() != plainVersion {
		t.Errorf("the manifest has version %d, and the handles %+v", m.version(), all)
	}
}
