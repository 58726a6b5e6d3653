package stage

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// storedOwners has one open move, an owner with the row 7 and an owner without a row.
const storedOwners = "\x02\x04\x04\x01a7\x03\x00\x01b"

var mergeState = State{Kind: Merge, Values: keyed.Values{Format: "json"}}

func TestStoredOwnersCanBeRead(t *testing.T) {
	got, err := mergeState.renderOwners(verb.Entry{Value: []byte(storedOwners)}, nil)
	if want := `{"open_moves":1,"rows":[7,null]}`; err != nil || string(got.JSON) != want {
		t.Errorf("got %s, %v; want %s", got.JSON, err, want)
	}
}

func FuzzRenderOwners(f *testing.F) {
	f.Add([]byte(storedOwners))
	f.Fuzz(func(t *testing.T, stored []byte) {
		if got, err := mergeState.renderOwners(verb.Entry{Value: stored}, nil); err == nil && !json.Valid(got.JSON) {
			t.Errorf("the entry is shown as %s", got.JSON)
		}
	})
}
