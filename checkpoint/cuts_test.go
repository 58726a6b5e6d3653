package checkpoint

import (
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
)

func sampleCuts() []Cuts {
	return []Cuts{{Topic: "out", TopicID: record.TopicID{1}, Ends: [][]int64{{3, 0}, {7, 5}}, Unsettled: true}}
}

func TestCutsMatchTheirGoldenFile(t *testing.T) {
	m := lastingManifest()
	m.Sinks.Cuts = sampleCuts()
	checkGolden(t, "cuts-manifest.json", m, (*Manifest).Encode, Decode)
}

// An earlier release takes the handles that it knows from the end of the list.
func TestCutsHideNothingFromAnEarlierRelease(t *testing.T) {
	m := lastingManifest()
	m.Sinks.KeyForms = map[string]string{"out": "json"}
	known := m.packed().States[len(m.States):]
	m.Sinks.Cuts = sampleCuts()
	if all := m.packed().States; !reflect.DeepEqual(all[len(all)-len(known):], known) || m.version() != plainVersion {
		t.Errorf("the manifest has version %d, and the handles %+v", m.version(), all)
	}
}
