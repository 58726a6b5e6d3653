package inputs

import (
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func TestADeletedTopicIsReadOnlyAtTheEndOfEveryPartition(t *testing.T) {
	text, err := os.ReadFile("testdata/deletion-1.json")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name    string
		id      byte
		offsets []int64
		want    bool
	}{
		{"all read", 1, []int64{5, 7}, true},
		{"one record unread", 1, []int64{5, 6}, false},
		{"a partition without a position", 1, []int64{5}, false},
		{"a partition without an end", 1, []int64{5, 7, 0}, false},
		{"another topic of that name", 2, []int64{5, 7}, false},
	} {
		positions := []record.Position{{Source: "src/b"}}
		for i, offset := range c.offsets {
			p := record.Position{Source: "src/a", TopicID: record.TopicID{c.id}, Partition: int32(i), Offset: offset}
			positions = append(positions, p)
		}
		if got := parseDeletion(string(text)).ReadBy(positions); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

func TestAStoredDeletionKeepsTheHighestEnds(t *testing.T) {
	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, "j")
	if err != nil {
		t.Fatal(err)
	}
	golden, err := os.ReadFile("testdata/deletion-1.json")
	if err != nil {
		t.Fatal(err)
	}

	all := DeletionsOf(catalog)
	since := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	for _, ends := range []map[int32]int64{{0: 5, 1: 6}, {1: 7}, {0: 2}} {
		d := Deletion{Source: "src/a", TopicID: record.TopicID{1}, Since: since, Ends: ends}
		if err := all.Put(t.Context(), d); err != nil {
			t.Fatal(err)
		}
	}

	if text, err := all.notes.Get(t.Context(), "src/a"); err != nil || text+"\n" != string(golden) {
		t.Errorf("stored %s: %v", text, err)
	}
}
