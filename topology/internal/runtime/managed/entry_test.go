package managed

import (
	"bytes"
	"encoding/hex"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/verb"
)

func golden(t testing.TB) []byte {
	t.Helper()
	text, err := os.ReadFile("testdata/entry-1.hex")
	if err != nil {
		t.Fatal(err)
	}
	stored, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func TestForm1(t *testing.T) {
	stored := golden(t)
	want := entry{
		clock: eventTTL, used: 1000, wakeups: []int64{2000}, state: []byte(`{"n":1}`),
		timers: []timer{{name: "a", at: 2000}, {name: `b"`, at: 3000, chained: true}},
	}
	var got entry
	if err := got.decode(stored); err != nil || !reflect.DeepEqual(got, want) || !bytes.Equal(want.appendTo(nil), stored) {
		t.Errorf("decoded %+v with error %v, and encoded %x", got, err, want.appendTo(nil))
	}
	for n := range len(stored) - len(want.state) {
		if got.decode(stored[:n]) == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
	const shown = `{"state":{"n":1},"timers":{"a":"1970-01-01T00:00:02Z","b\"":"1970-01-01T00:00:03Z"}}`
	if r, err := render(verb.Entry{Value: stored}, nil); err != nil || string(r.JSON) != shown {
		t.Errorf("rendered %s with error %v, want %s", r.JSON, err, shown)
	}
}

func FuzzEntry(f *testing.F) {
	f.Add(golden(f))
	f.Fuzz(func(t *testing.T, stored []byte) {
		var e, again entry
		if e.decode(stored) != nil {
			return
		}
		if err := again.decode(e.appendTo(nil)); err != nil || !reflect.DeepEqual(e, again) {
			t.Errorf("%+v reads back as %+v with error %v", e, again, err)
		}
	})
}
