package join

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

func TestRecentDeletionsAreUndoneOnlyForEarlierRecords(t *testing.T) {
	var now time.Duration
	m := &recentChanges{clock: func() time.Duration { return now }, byKey: map[string][]*recentChange{}}
	add := func(key string, old, row []byte, at int64) {
		m.add(nil, half{Key: []byte(key), Value: old}, row, &record.Record{Timestamp: at})
	}
	expect := func(at int64, want string) {
		t.Helper()
		deleted, former := m.after(nil, &record.Record{Timestamp: at})
		if got := fmt.Sprintf("%s %s", deleted, former); got != want {
			t.Errorf("a record of the time %d gets %s, want %s", at, got, want)
		}
	}

	one, two := []byte("1"), []byte("2")
	add("new", nil, two, 11) // it comes from another partition
	add("old", one, nil, 10)
	expect(10, "[{old 1}] map[new: old:1]")
	expect(11, "[] map[]")
	expect(9-recentReach, "[] map[]")

	add("new", two, nil, 12)
	expect(11, "[{new 2}] map[new:2]")
	add("old", nil, two, 13)
	expect(10, "[] map[new: old:1]")

	add("tied", nil, one, 12)
	add("updated", one, two, 14)
	expect(12, "[{new 2}] map[new:2 old: tied: updated:1]")

	now += recentPeriod + 1
	expect(11, "[] map[]")
	if m.bytes != 0 || len(m.byKey) != 0 {
		t.Errorf("%d bytes and %d keys are left", m.bytes, len(m.byKey))
	}

	for range 10 {
		add("wide", make([]byte, recentBytes/4), nil, 20)
	}
	if m.all.Len() != 3 {
		t.Errorf("%d wide rows are remembered, want 3", m.all.Len())
	}
}

func TestDeletionsBeyondALimitAreCounted(t *testing.T) {
	for _, c := range []struct{ rows, size, forgotten int }{{10, recentBytes / 4, 7}, {recentPerKey + 5, 1, 5}} {
		var now time.Duration
		var notices notice.Registry
		m := &recentChanges{
			clock: func() time.Duration { return now }, notices: notices.Of("lookup"), byKey: map[string][]*recentChange{},
		}
		for range c.rows {
			m.add(nil, half{Value: make([]byte, c.size)}, nil, &record.Record{})
		}
		now += recentPeriod + 1
		m.expire()
		if got := notices.Read(); len(got) != 1 || got[0].Count != int64(c.forgotten) {
			t.Errorf("%+v gives the notices %+v", c, got)
		}
	}
}
