package checkpoint

import (
	"os"
	"reflect"
	"testing"
)

func TestAManifestKeepsTheMarkOfInheritedTopics(t *testing.T) {
	content, _ := os.ReadFile("testdata/lateness-manifest-9.json") // Decode refuses no content
	m, err := Decode(content)
	if err != nil {
		t.Fatal(err)
	}

	m.Written.Inherited = true
	if content, err = m.Encode(); err != nil {
		t.Fatal(err)
	}
	if again, err := Decode(content); !reflect.DeepEqual(again, m) {
		t.Errorf("got %+v (%v), want %+v", again, err, m)
	}
}
