package checkpoint

import (
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
)

func TestAManifestNamesTheLastSettledCheckpoint(t *testing.T) {
	content, _ := os.ReadFile("testdata/lateness-manifest-9.json") // Decode refuses no content
	m, err := Decode(content)
	if err != nil {
		t.Fatal(err)
	}
	if got := m.LastSettled(); got.Checkpoint != 0 {
		t.Errorf("a manifest without the entry has %+v", got)
	}

	m.Checkpoint, m.Repair = 900, nil
	version := m.version()
	for _, want := range []Settled{
		{899, []record.Position{{Source: "in", Topic: "in", Offset: 7}}}, {900, m.Positions},
	} {
		m.Written.Settled = want
		content, _ = m.Encode()
		read, err := Decode(content)
		if err != nil {
			t.Fatal(err)
		}
		if got := read.LastSettled(); !reflect.DeepEqual(got, want) || read.version() != version {
			t.Errorf("version %d has %+v, want %+v", read.version(), got, want)
		}
	}

	if !slices.ContainsFunc(m.packed().States, func(h record.StateHandle) bool {
		return h.Operator == "weir.settled" && h.Format == 1 && string(h.Inline) == `{"checkpoint":900}`
	}) {
		t.Error("the stored form has changed")
	}
}

func TestATopicCanBeSettledLaterThanTheJob(t *testing.T) {
	content, _ := os.ReadFile("testdata/settled-topics-manifest.json") // Decode refuses no content
	m, err := Decode(content)
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]Settled{
		"a": {900, m.Positions}, "b": {899, []record.Position{{Source: "in", Topic: "in", Offset: 7}}}, "c": {},
	} {
		if got := m.LastSettledFor(topic); !reflect.DeepEqual(got, want) {
			t.Errorf("topic %s has %+v, want %+v", topic, got, want)
		}
	}

	m.Written.SettledTopics[0].Positions = m.Positions
	if again, _ := m.Encode(); !slices.Equal(again, content) {
		t.Errorf("the stored form has changed to %s", again)
	}
}
