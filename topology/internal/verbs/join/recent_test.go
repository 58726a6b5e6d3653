package join

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

func TestRecentDeletionsAreUndoneOnlyForEarlierRecords(t *testing.T) {
	var now time.Duration
	m := &recentChanges{clock: func() time.Duration { return now }, byKey: map[string][]*recentChange{}}
	add := func(key string, deleted []byte, at int64) {
		m.add(nil, half{Key: []byte(key), Value: deleted}, &record.Record{Timestamp: at})
	}
	expect := func(at int64, want string) {
		t.Helper()
		deleted, inserted := m.after(nil, &record.Record{Timestamp: at})
		if got := fmt.Sprintf("%s %v", deleted, inserted); got != want {
			t.Errorf("a record of the time %d gets %s, want %s", at, got, want)
		}
	}

	add("new", nil, 11) // it comes from another partition
	add("old", []byte("1"), 10)
	expect(10, "[{old 1}] map[new:true old:false]")
	expect(11, "[] map[]")
	expect(9-recentReach, "[] map[]")

	add("new", []byte("2"), 12)
	expect(11, "[{new 2}] map[new:false]")
	add("old", nil, 13)
	expect(10, "[] map[new:true old:false]")

	now += recentPeriod + 1
	expect(11, "[] map[]")
	if m.bytes != 0 || len(m.byKey) != 0 {
		t.Errorf("%d bytes and %d keys are left", m.bytes, len(m.byKey))
	}

	for range 10 {
		add("wide", make([]byte, recentBytes/4), 20)
	}
	if m.all.Len() != 3 {
		t.Errorf("%d wide rows are remembered, want 3", m.all.Len())
	}
}
