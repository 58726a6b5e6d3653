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

func TestARowThatIsWrittenAgainInTheSameMillisecondHasItsLaterVersion(t *testing.T) {
	type change struct {
		key, old, row string
		at            int64
	}
	for want, changes := range map[string][]change{
		"[{a 2}] map[a:2]": {{"a", "1", "", 10}, {"a", "", "2", 10}, {"a", "2", "", 12}},
		"[{a 3}] map[a:3]": {{"a", "1", "", 10}, {"a", "", "2", 10}, {"a", "2", "3", 10}, {"a", "3", "", 10}},
		"[{a 1}] map[a:1]": {{"a", "1", "", 10}, {"a", "", "2", 11}, {"a", "2", "", 12}},
		"[] map[]":         {{"b", "1", "", 10}, {"a", "1", "", 10}, {"a", "", "2", 10}},

		// The record sees all rows as of one moment.
		"[{b 1}] map[a:1 b:1]": {{"b", "1", "", 10}, {"a", "1", "2", 10}},
		"[{a 4}] map[a:4]":     {{"a", "1", "", 10}, {"b", "", "1", 10}, {"a", "", "4", 10}, {"a", "4", "", 12}},
	} {
		m := &recentChanges{clock: func() time.Duration { return 0 }, byKey: map[string][]*recentChange{}}
		for _, c := range changes {
			old := half{Key: []byte(c.key), Value: append([]byte(nil), c.old...)}
			m.add(nil, old, append([]byte(nil), c.row...), &record.Record{Timestamp: c.at})
		}
		deleted, former := m.after(nil, &record.Record{Timestamp: 10})
		if got := fmt.Sprintf("%s %s", deleted, former); got != want {
			t.Errorf("after %v, a record of the time 10 gets %s, want %s", changes, got, want)
		}
	}
}

func TestALookupByPrimaryKeyFindsTheLastDeletedVersion(t *testing.T) {
	m := &recentChanges{clock: func() time.Duration { return 0 }, byKey: map[string][]*recentChange{}}
	m.add(nil, half{Value: []byte("1")}, nil, &record.Record{Timestamp: 10})
	m.add(nil, half{Value: []byte("2")}, nil, &record.Record{Timestamp: 12})
	for at, want := range map[int64]string{10: "2", 12: "2", 13: "", 10 - recentReach: "2", 9 - recentReach: ""} {
		if got := m.lastDeleted(nil, &record.Record{Timestamp: at}).Value; string(got) != want {
			t.Errorf("a record of the time %d gets %q, want %q", at, got, want)
		}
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
