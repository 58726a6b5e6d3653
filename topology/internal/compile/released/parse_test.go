package released

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

func golden(t testing.TB, name string) []byte {
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestTheTableEndsWithTheCurrentVersion(t *testing.T) {
	if last := len(versions) - 1; last != blueprint.Version {
		t.Errorf("the table ends with version %d, and plans are stored with version %d", last, blueprint.Version)
	}
}

func TestEarlierVersionsBecomeVersion6(t *testing.T) {
	want := bytes.ReplaceAll(golden(t, "plan-6.json"), []byte("\n"), nil)
	for version := range 6 {
		name := fmt.Sprintf("plan-%d.json", version)
		if got, err := inCurrentVersion(golden(t, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %s, %v\nwant %s", name, got, err, want)
		}
	}
}

func TestUnknownContentIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`{"plan_version":99}`:                         "plan version 99",
		`{"plan_version":-1}`:                         "plan version -1",
		`{"operators":[{"name":"o","state_form":3}]}`: "operator o: unknown state form 3",

		`{"plan_version":2,"operators":[{"name":"o","state_form":2}]}`: "operator o has the unknown state form 2",
	} {
		if _, err := Parse([]byte(text)); !errors.Is(err, blueprint.ErrVersion) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func FuzzASecondConversionChangesNothing(f *testing.F) {
	f.Add(golden(f, "plan-0.json"))
	f.Add([]byte(`{"operators":[null,{"name":"(added fields)"}]}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, text []byte) {
		once, err := inCurrentVersion(text)
		if err != nil {
			return
		}
		if twice, err := inCurrentVersion(once); err != nil || !bytes.Equal(once, twice) {
			t.Errorf("%s becomes %s, %v", once, twice, err)
		}
	})
}
