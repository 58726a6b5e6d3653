package inputs

import (
	"os"
	"testing"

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
