package outputs

import (
	"os"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func TestAStoredNoteAdvancesOnlyTheCursorsOfItsTopic(t *testing.T) {
	golden, err := os.ReadFile("testdata/delivered-1.json")
	if err != nil {
		t.Fatal(err)
	}
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, "j")
	if err == nil {
		err = catalog.Notes(noteKind).Create(t.Context(), noteKind, string(golden))
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		id           byte
		offset, want int64
	}{{1, 4, 9}, {1, 12, 12}, {2, 4, 4}} {
		cursor := record.Position{Topic: "out", TopicID: record.TopicID{c.id}, Offset: c.offset}
		got, err := AdvancedCursors(t.Context(), catalog, []record.Position{cursor})
		if err != nil || got[0].Offset != c.want {
			t.Errorf("%+v: got %+v and %v", c, got, err)
		}
	}
}
